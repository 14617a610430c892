//! Passes methods of a frozen type on to the current one, which is its field `0`.

macro_rules! forward {
    () => {};
    (fn $method:ident(&self $(, $arg:ident: $type:ty)*) $(-> $output:ty)?; $($rest:tt)*) => {
        forward!(@method $method [] [&] [] ($($arg: $type),*) [$($output)?]);
        forward!($($rest)*);
    };
    (fn $method:ident(&mut self $(, $arg:ident: $type:ty)*) $(-> $output:ty)?; $($rest:tt)*) => {
        forward!(@method $method [] [&mut] [] ($($arg: $type),*) [$($output)?]);
        forward!($($rest)*);
    };
    (async fn $method:ident(&self $(, $arg:ident: $type:ty)*) $(-> $output:ty)?; $($rest:tt)*) => {
        forward!(@method $method [async] [&] [.await] ($($arg: $type),*) [$($output)?]);
        forward!($($rest)*);
    };
    (@method $method:ident [$($async:tt)?] [$($borrow:tt)+] [$($await:tt)*] ($($arg:ident: $type:ty),*) [$($output:ty)?]) => {
        #[doc = concat!("Calls `", stringify!($method), "` of the current type.")]
        pub $($async)? fn $method($($borrow)+ self, $($arg: $type),*) $(-> $output)? {
            self.0.$method($($arg),*)$($await)*
        }
    };
}
