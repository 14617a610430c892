//! Declares the frozen copy of a trait, with its conversions in both directions.

use std::sync::Arc;

/// A trait object of the current trait, as an implementation of the frozen one.
pub(super) struct Shared<T: ?Sized>(pub Arc<T>);

/// Another program's implementation of the frozen trait, as one of the current trait.
pub(super) struct Adapted<T: ?Sized>(pub Arc<T>);

/// Every implementation of the current trait also implements the frozen one, and comes back from it unwrapped.
///
/// - `unchanged` has the methods that both traits have, with the default of the release after `=`.
/// - `changed` has the other frozen methods, with their implementation by the current trait after `=>`.
/// - `adapted` implements the other current methods for [`Adapted`].
macro_rules! frozen_trait {
    (
        $(#[$doc:meta])*
        $name:ident = $current:path;
        unchanged { $($(#[$meta:meta])* fn $method:ident($($arg:ident: $type:ty),*) $(-> $output:ty)? $(= $default:expr)?;)* }
        changed($this:ident) $changed:tt
        adapted { $($adapted:tt)* }
    ) => {
        $(#[$doc])*
        pub trait $name: Send + Sync {
            $(frozen_trait!(@declare $this [$(#[$meta])*] $method($($arg: $type),*) [$($output)?] $($default)?);)*
            frozen_trait!(@declare_changed $this $changed);

            /// The implementation of the current trait behind this one, if there is one.
            #[doc(hidden)]
            fn unwrapped(self: Arc<Self>) -> Option<Arc<dyn $current>> {
                None
            }
        }

        impl dyn $name {
            pub(super) fn into_current(self: Arc<Self>) -> Arc<dyn $current> {
                Arc::clone(&self).unwrapped().unwrap_or_else(|| Arc::new(Adapted(self)))
            }
        }

        impl<T: $current + 'static> $name for T {
            $(fn $method<'a>(&'a self, $($arg: $type),*) $(-> $output)? { <T as $current>::$method(self, $($arg),*) })*
            frozen_trait!(@implement_changed $this $current, |it| it, $changed);

            fn unwrapped(self: Arc<Self>) -> Option<Arc<dyn $current>> {
                Some(self)
            }
        }

        impl $name for Shared<dyn $current> {
            $(fn $method<'a>(&'a self, $($arg: $type),*) $(-> $output)? { self.0.$method($($arg),*) })*
            frozen_trait!(@implement_changed $this $current, |it| it.0.as_ref(), $changed);

            fn unwrapped(self: Arc<Self>) -> Option<Arc<dyn $current>> {
                Some(Arc::clone(&self.0))
            }
        }

        impl $current for Adapted<dyn $name> {
            $(fn $method<'a>(&'a self, $($arg: $type),*) $(-> $output)? { self.0.$method($($arg),*) })*
            $($adapted)*
        }
    };
    (@declare_changed $this:ident {
        $($(#[$meta:meta])* fn $method:ident($($arg:ident: $type:ty),*) -> $output:ty $(= $default:expr)? => $body:expr;)*
    }) => {
        $(frozen_trait!(@declare $this [$(#[$meta])*] $method($($arg: $type),*) [$output] $($default)?);)*
    };
    (@implement_changed $this:ident $current:path, |$it:ident| $access:expr, {
        $($(#[$meta:meta])* fn $method:ident($($arg:ident: $type:ty),*) -> $output:ty $(= $default:expr)? => $body:expr;)*
    }) => {
        $(fn $method<'a>(&'a self, $($arg: $type),*) -> $output {
            let $it = self;
            let $this: &dyn $current = $access;
            $body
        })*
    };
    (@declare $this:ident [$($meta:tt)*] $method:ident($($arg:ident: $type:ty),*) [$($output:ty)?]) => {
        $($meta)*
        fn $method<'a>(&'a self, $($arg: $type),*) $(-> $output)?;
    };
    (@declare $this:ident [$($meta:tt)*] $method:ident($($arg:ident: $type:ty),*) [$($output:ty)?] $default:expr) => {
        $($meta)*
        fn $method<'a>(&'a self, $($arg: $type),*) $(-> $output)? {
            let $this = self;
            let _ = (&$this, $(&$arg),*);
            $default
        }
    };
}
