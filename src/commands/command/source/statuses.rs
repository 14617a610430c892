//! The options of `seedbed source` and `seedbed watch` for commit statuses.

use std::path::Path;

use clap::Args;
use clap::builder::PossibleValuesParser;

use super::access::read_text;
use seedbed_kinds::source::forge::{self, ForgeProduct};
use seedbed_terminal::failure::Failure;

/// The value of `--status` that removes all these settings.
const OFF: &str = "off";

/// Each key with its option.
const OPTIONS: [(&str, &str); 8] = [
    (forge::PRODUCT, "--status"),
    (forge::API_TOKEN, "--status-token"),
    (forge::CONTEXT, "--status-context"),
    (forge::AFTER, "--status-after"),
    (forge::REQUIRES, "--status-requires"),
    (forge::LINK, "--status-url"),
    (forge::API, "--status-api"),
    (forge::API_AUTHORITIES, "--status-ca"),
];

/// How a source reports on its commits, and which statuses it waits for. An empty value removes a setting.
#[derive(Args, Debug)]
#[command(next_help_heading = "Commit statuses")]
pub struct CommitStatusArgs {
    /// Report on each commit at this kind of forge; off removes all of these settings
    #[arg(long, value_name = "FORGE", value_parser = PossibleValuesParser::new(ForgeProduct::WORDS.into_iter().chain([OFF])))]
    status: Option<String>,
    /// The token for the API of the forge, as file:/PATH, env:NAME or exec:PROGRAM
    #[arg(long, value_name = "REFERENCE")]
    status_token: Option<String>,
    /// The name of the status; for a site, the default is seedbed/SITE
    #[arg(long, value_name = "NAME")]
    status_context: Option<String>,
    /// Report a success only when the commit has stayed converged for this time
    #[arg(long, value_name = "TIME")]
    status_after: Option<String>,
    /// Apply only commits on which this status is a success, as in seedbed/staging@bot; may be given several times
    #[arg(long, value_name = "CONTEXT[@AUTHOR]")]
    status_requires: Vec<String>,
    /// The page that each status links to; for a controller, the default is that of --page
    #[arg(long, value_name = "URL")]
    status_url: Option<String>,
    /// The root of the API, if it is not at the usual place for the repository
    #[arg(long, value_name = "URL")]
    status_api: Option<String>,
    /// Trust these certificate authorities for the API, instead of those of --git-ca or of the system
    #[arg(long, value_name = "FILE")]
    status_ca: Option<String>,
}

impl CommitStatusArgs {
    /// Whether they have a setting that several sites cannot share.
    pub fn is_of_one_site(&self) -> bool {
        self.status_context.is_some()
    }

    /// The keys of a source that the options set.
    pub fn keys(&self) -> Result<Vec<(&'static str, String)>, Failure> {
        let requires = (!self.status_requires.is_empty()).then(|| self.status_requires.join(","));
        let authorities = self.status_ca.as_deref().map(|file| read_text(Path::new(file))).transpose()?;
        let given = [
            (forge::PRODUCT, self.status.clone()),
            (forge::API_TOKEN, self.status_token.clone()),
            (forge::CONTEXT, self.status_context.clone()),
            (forge::AFTER, self.status_after.clone()),
            (forge::REQUIRES, requires),
            (forge::LINK, self.status_url.clone()),
            (forge::API, self.status_api.clone()),
            (forge::API_AUTHORITIES, authorities),
        ];
        let given: Vec<_> = given.into_iter().filter_map(|(key, value)| Some((key, value?))).collect();
        if self.status.as_deref() != Some(OFF) {
            return Ok(given);
        }
        if given.len() > 1 {
            return Err(Failure::usage(
                "--status off removes all settings of commit statuses, so it takes no other one",
            ));
        }
        Ok(OPTIONS.into_iter().map(|(key, _)| (key, String::new())).collect())
    }
}

/// A message about the keys, with their options in their place.
pub fn with_options(message: &str) -> String {
    OPTIONS.into_iter().fold(message.to_owned(), |message, (key, option)| message.replace(&format!("`{key}`"), option))
}
