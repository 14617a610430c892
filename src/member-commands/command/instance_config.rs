//! `seedbed config` for an instance: its keys and its devices.

use clap::{Args, Subcommand};
use hyper::Method;
use serde_json::json;

use super::noun::pairs;
use crate::instance::{InProject, say_warnings};
use crate::session::{Session, failure};
use seedbed_api::{Instance, InstancePut};
use seedbed_model::{Config, ShellWords, decode, suggest};
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;
use seedbed_terminal::screen::Table;

/// The commands of `seedbed config device`.
#[derive(Subcommand, Debug)]
pub enum DeviceVerb {
    /// List the devices of an instance, those of its profiles included
    #[command(visible_alias = "ls")]
    List {
        /// The instance
        name: String,
    },
    /// Show the instance's own devices
    Show {
        /// The instance
        name: String,
    },
    /// Print the value of one key
    Get {
        #[command(flatten)]
        of: DeviceName,
        /// The key
        key: String,
    },
    /// Add a device
    Add {
        #[command(flatten)]
        of: DeviceName,
        /// Its type, such as disk or nic
        #[arg(value_name = "TYPE")]
        kind: String,
        /// Its keys
        #[arg(value_name = "KEY=VALUE")]
        words: Vec<String>,
    },
    /// Copy a device of a profile into the instance, with other values
    Override {
        #[command(flatten)]
        of: DeviceName,
        /// The keys to override
        #[arg(value_name = "KEY=VALUE")]
        words: Vec<String>,
    },
    /// Set keys of a device
    Set {
        #[command(flatten)]
        of: DeviceName,
        /// The keys
        #[arg(required = true, value_name = "KEY=VALUE")]
        words: Vec<String>,
    },
    /// Remove keys of a device
    Unset {
        #[command(flatten)]
        of: DeviceName,
        /// The keys
        #[arg(required = true, value_name = "KEY")]
        keys: Vec<String>,
    },
    /// Remove a device
    #[command(visible_alias = "rm")]
    Remove {
        #[command(flatten)]
        of: DeviceName,
    },
}

/// One device of an instance.
#[derive(Args, Debug)]
pub struct DeviceName {
    /// The instance
    name: String,
    /// The device
    device: String,
}

/// An instance as it was read, to be shown or changed.
pub struct InstanceConfig {
    /// The instance. [`InstanceConfig::save`] stores its editable part.
    pub instance: Instance,
    path: String,
    /// The option for its project, for hints.
    project: ShellWords,
    etag: Option<String>,
}

impl InstanceConfig {
    /// Reads an instance.
    ///
    /// # Errors
    /// An error of the daemon.
    pub async fn fetch(name: &str, place: &InProject, session: &Session) -> Result<Self, Failure> {
        let path = place.one(name, "", &[]);
        let (shown, etag) = session.fetch(&path).await?;
        let instance = decode::value(&shown).map_err(|cause| Failure::because("read the instance", &cause))?;
        Ok(Self { instance, path, project: place.option_words(), etag })
    }

    /// Its keys and devices together with those of its profiles.
    pub fn expanded(self) -> InstancePut {
        let Instance { put, expanded_config: config, expanded_devices: devices, .. } = self.instance;
        InstancePut { config, devices, ..put }
    }

    /// Stores it, and waits for its member.
    ///
    /// # Errors
    /// An error of the daemon, also when somebody else has changed it meanwhile.
    pub async fn save(self, session: &Session) -> Result<(), Failure> {
        let (client, body) = (&session.client, json!(self.instance.put).to_string().into());
        let answer =
            client.send_matching(Method::PUT, &self.path, body, self.etag.as_deref()).await.map_err(failure)?;
        if let Some(operation) = answer.operation() {
            say_warnings(session, &client.wait(&operation).await.map_err(failure)?);
        }
        Ok(())
    }

    fn own_device(&mut self, DeviceName { name, device }: &DeviceName) -> Result<&mut Config, Failure> {
        let hint = match self.instance.expanded_devices.contains_key(device) {
            true => {
                format!("a profile has it: {}", suggest!("config device override {} {} {}", name, device, self.project))
            }
            false => format!("see its devices: {}", suggest!("config device list {} {}", name, self.project)),
        };
        let missing = || refusal(format!("{name} has no device `{device}` of its own")).hint(hint);
        self.instance.put.devices.get_mut(device).ok_or_else(missing)
    }

    fn any_device(&self, DeviceName { name, device }: &DeviceName) -> Result<Config, Failure> {
        self.instance
            .expanded_devices
            .get(device)
            .cloned()
            .ok_or_else(|| refusal(format!("{name} has no device `{device}`")))
    }

    fn add_device(&mut self, of: &DeviceName, mut keys: Config, words: &[String]) -> Result<(), Failure> {
        let DeviceName { name, device } = of;
        keys.extend(pairs(words)?);
        match self.instance.put.devices.insert(device.clone(), keys) {
            None => Ok(()),
            Some(_) => Err(refusal(format!("{name} has a device `{device}` already")).hint(format!(
                "to change it: {}",
                suggest!("config device set {} {} KEY=VALUE {}", name, device, self.project)
            ))),
        }
    }
}

/// Runs `seedbed config device`.
///
/// # Errors
/// An error of the daemon, and a device that is missing or in the way.
pub async fn device(verb: &DeviceVerb, place: &InProject, session: &Session) -> Result<(), Failure> {
    use DeviceVerb::{Add, Get, List, Override, Remove, Set, Show, Unset};
    let name = match verb {
        List { name } | Show { name } => name,
        Get { of, .. } | Add { of, .. } | Override { of, .. } | Set { of, .. } | Unset { of, .. } | Remove { of } => {
            &of.name
        }
    };
    let mut read = InstanceConfig::fetch(name, place, session).await?;
    match verb {
        List { .. } => return list(&read.instance, session),
        Show { .. } => return session.screen.write_value(&json!(read.instance.put.devices)),
        Get { of, key } => {
            return session.screen.write_one(&format!("{}\n", read.any_device(of)?.value(key).unwrap_or_default()));
        }
        Add { of, kind, words } => read.add_device(of, Config::from([("type", kind.as_str())]), words)?,
        Override { of, words } => read.add_device(of, read.any_device(of)?, words)?,
        Set { of, words } => read.own_device(of)?.extend(pairs(words)?),
        Unset { of, keys } => unset(read.own_device(of)?, keys)?,
        Remove { of } => {
            read.own_device(of)?;
            read.instance.put.devices.remove(&of.device);
        }
    }
    read.save(session).await
}

/// Removes keys.
///
/// # Errors
/// When one of them is not set: it may be misspelt.
pub fn unset(config: &mut Config, keys: &[String]) -> Result<(), Failure> {
    keys.iter().try_for_each(|key| config.remove(key).map(drop).ok_or_else(|| refusal(format!("`{key}` is not set"))))
}

fn list(instance: &Instance, session: &Session) -> Result<(), Failure> {
    let mut table = Table::new(["NAME", "TYPE", "INHERITED"]);
    for (name, device) in &instance.expanded_devices {
        let inherited = if instance.put.devices.contains_key(name) { "NO" } else { "YES" };
        table.push([name.as_str(), device.value("type").unwrap_or_default(), inherited]);
    }
    session.screen.write_table(&table, &json!(instance.expanded_devices))
}

fn refusal(text: String) -> Failure {
    Failure::new(Exit::Failed, text).untouched("Nothing was changed.")
}
