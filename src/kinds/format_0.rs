//! Converts the specs of format 0, which release bc97785 stored.
//!
//! Each spec is converted independently of all others. A member that converts an object therefore gets the same result
//! as one that converts the log entry which wrote it.

use serde_json::Value;

use super::hold::{self, Hold};
use super::records::history::PriorObjects;
use super::records::saved_plan::{SavedPlan, SavedWork};
use super::records::superseded::AppliedObjects;
use super::server::TRUST_PASSWORD;
use super::source::SourceStatus;
use super::token::Token;
use super::{Resource as _, references};
use seedbed_model::{Change, Command, Expect, Key, Management, Object, Revision, Spec, format_0};

/// What the conversion needs from outside the database. It must be the same on all members.
pub struct SpecConversion {
    /// The new fields of the membership record of a standalone server.
    pub standalone: Spec,
    /// The new fields of the membership record of a cluster.
    pub clustered: Spec,
    /// Converts the stored trust password.
    pub password: fn(&str) -> Option<String>,
}

type Converted = Result<(), serde_json::Error>;

impl SpecConversion {
    /// Converts an object.
    pub fn object(&self, object: &mut Object) -> Converted {
        let Object { key, spec, applied, management, .. } = object;
        self.content(key, spec, applied.as_mut(), Some(management))?;
        convert_key(key);
        object.references = references(&object.key, &object.spec);
        Ok(())
    }

    /// Converts a command.
    pub fn command(&self, command: &mut Command) -> Converted {
        match command {
            Command::Write(write) => self.write(&mut write.expect, &mut write.changes),
            Command::Report(_) => Ok(()),
        }
    }

    fn write(&self, expect: &mut [Expect], changes: &mut [Change]) -> Converted {
        expect.iter_mut().for_each(|expected| convert_key(&mut expected.key));
        for change in changes {
            match change {
                Change::Put(put) => {
                    self.content(&put.key, &mut put.spec, put.applied.as_mut(), put.management.as_mut())?;
                    convert_key(&mut put.key);
                    put.references = references(&put.key, &put.spec);
                }
                Change::Delete { key } | Change::Forget { key } => convert_key(key),
                Change::ForgetMember { .. } | Change::Remember { .. } | Change::RenameMember { .. } => {}
            }
        }
        Ok(())
    }

    /// Converts every copy of a spec that an object has.
    fn content(
        &self,
        key: &Key,
        spec: &mut Spec,
        applied: Option<&mut Spec>,
        management: Option<&mut Management>,
    ) -> Converted {
        let waves = management.and_then(|management| management.waves.as_mut());
        let kept = waves.into_iter().flat_map(|waves| waves.kept.values_mut()).filter_map(|kept| kept.spec.as_mut());
        [spec].into_iter().chain(applied).chain(kept).try_for_each(|spec| self.spec(key, spec))
    }

    fn spec(&self, key: &Key, spec: &mut Spec) -> Converted {
        match key.kind.as_str() {
            PriorObjects::KIND => self.prior_objects(spec)?,
            AppliedObjects::KIND => self.applied_objects(spec)?,
            SavedPlan::KIND => self.saved_plan(spec)?,
            SourceStatus::KIND => {
                let state = spec.0.remove("standing");
                spec.0.extend(state.map(|state| ("state".to_owned(), state)));
            }
            Hold::KIND => {
                let held = spec.text("key").parse::<Key>().ok();
                spec.0.extend(held.map(|held| ("key".to_owned(), held.to_string().into())));
            }
            // The name of a token was a UUID, which serves as the id of its operation.
            Token::KIND => drop(spec.0.insert("operation".to_owned(), key.name.clone().into())),
            _ if *key == Key::membership() => {
                let is_clustered = spec.0.get("enabled") == Some(&Value::Bool(true));
                spec.0.extend(if is_clustered { self.clustered.0.clone() } else { self.standalone.0.clone() });
            }
            _ if *key == Key::server() => self.trust_password(spec),
            _ => {}
        }
        Ok(())
    }

    fn trust_password(&self, spec: &mut Spec) {
        let Some(stored) = spec.0.get_mut("config").and_then(|config| config.get_mut(TRUST_PASSWORD)) else { return };
        if let Some(converted) = stored.as_str().and_then(self.password) {
            *stored = converted.into();
        }
    }

    fn prior_objects(&self, spec: &mut Spec) -> Converted {
        let objects = spec.0.get_mut("objects").and_then(Value::as_array_mut).into_iter().flatten();
        for stored in objects.filter_map(|prior| prior.get_mut("object")).filter(|stored| !stored.is_null()) {
            let mut object = format_0::object(stored.take())?;
            self.object(&mut object)?;
            *stored = serde_json::to_value(object)?;
        }
        Ok(())
    }

    fn applied_objects(&self, spec: &mut Spec) -> Converted {
        let mut applied: AppliedObjects = spec.read()?;
        for object in &mut applied.objects {
            if let Some(content) = &mut object.content {
                self.content(&object.key, &mut content.spec, None, Some(&mut content.management))?;
            }
        }
        *spec = Spec::of(&applied)?;
        Ok(())
    }

    /// The plan as it is shown stays unchanged, because plan files are compared with it.
    fn saved_plan(&self, spec: &mut Spec) -> Converted {
        let Some(stored) = spec.0.get_mut("work").filter(|work| !work.is_null()) else { return Ok(()) };
        let (mut expect, mut changes) = format_0::write_parts(stored.take())?;
        self.write(&mut expect, &mut changes)?;
        // Format 0 did not record references. A removal now requires that none was made since the conversion, and
        // every other object that the plan relies on counts as referred to.
        for expected in expect.iter_mut().filter(|expected| expected.version.is_some()) {
            let removes_it = |change: &Change| matches!(change, Change::Delete { key } if *key == expected.key);
            match changes.iter().any(removes_it) {
                true => expected.referred = Some(Revision(0)),
                false => expected.refers = true,
            }
        }
        *stored = serde_json::to_value(SavedWork { expect, changes })?;
        Ok(())
    }
}

fn convert_key(key: &mut Key) {
    key.name = current_name(key.kind.as_str(), &key.name);
}

/// The name of an object that may be given as in format 0.
pub fn current_name(kind: &str, name: &str) -> String {
    if kind == Hold::KIND { hold::current_name(name) } else { name.to_owned() }
}
