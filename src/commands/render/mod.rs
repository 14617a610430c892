//! `seedbed render`: prints a set as it will be applied. It asks no server, and resolves no reference.
//!
//! | part | what it does |
//! |---|---|
//! | `masking` | hides secrets, and finds the values that are not known offline |
//! | `manifest` | the set as one manifest |
//! | `document`, `effective` | the JSON for a team's rules |
//! | `preseed` | the plain preseed of one member |

mod document;
mod effective;
mod manifest;
mod masking;
mod preseed;
mod set;

use std::path::PathBuf;

use clap::Args;

use crate::command::source::access::read_text;
use crate::site::of_paths::NamedPaths;
use crate::site::{self, LocalSites};
use crate::validate::DialectName;
use masking::SecretDisplay;
use preseed::PreseedRequest;
use seedbed_kinds::tables::dialect::Product;
use seedbed_manifest::{Dialect, Options};
use seedbed_model::{plural, suggest};
use seedbed_target_lxd::product::apply_product_rules;
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;
use seedbed_terminal::input::Input;
use seedbed_terminal::layers::LayerArgs;
use seedbed_terminal::screen::{Format, Screen};
use set::RenderedSet;

/// The arguments of `seedbed render`.
#[derive(Args, Debug)]
#[command(
    after_help = "It prints YAML. With --format json, each object also has its effective values and their origins, for \
    tools such as conftest."
)]
pub struct RenderArgs {
    /// Files, directories (every .yaml and .yml below), or `-` for standard input; together they are one desired state
    #[arg(value_name = "PATH")]
    paths: Vec<String>,
    /// Render this site of .seedbed.yaml; PATH is then the directory of that file. Without any PATH, the JSON has every site
    #[arg(long, value_name = "NAME", conflicts_with_all = site::DECLARED_OPTIONS, conflicts_with = "dialect")]
    site: Option<String>,
    #[command(flatten)]
    layers: LayerArgs,
    /// The product that the files are for: what it refuses is an error
    #[arg(long, value_enum, default_value_t = DialectName::Auto, value_name = "PRODUCT")]
    dialect: DialectName,
    /// Name the file, the line and the variables of each value in a comment
    #[arg(long, conflicts_with = "member")]
    origins: bool,
    /// Print the preseed that the `init --preseed` of LXD or Incus takes on this member; the first member forms the cluster
    #[arg(long, value_name = "NAME")]
    member: Option<String>,
    /// With --member: the file with the join token of that member, which is printed as a part of the preseed
    #[arg(long, value_name = "FILE", requires = "member")]
    token_file: Option<PathBuf>,
    /// With --member: leave these objects to a later apply, as in 'instance/*'; may be given several times
    #[arg(long = "exclude", value_name = "KIND/NAME", requires = "member")]
    excludes: Vec<String>,
    /// Print the secrets that the files have in plain text
    #[arg(long)]
    show_secrets: bool,
    /// Whether the PATH is the directory of the sites.
    #[arg(skip)]
    names_sites: bool,
}

impl RenderArgs {
    /// Replaces paths within a site by that site.
    pub async fn resolve_site(&mut self, screen: Screen) {
        let has_own_options = !self.layers.is_empty() || self.dialect != DialectName::Auto;
        let named = NamedPaths { paths: &mut self.paths, site: &mut self.site, has_own_options };
        self.names_sites = named.resolve_offline(screen).await;
    }
}

/// A valid set.
struct LoadedInput {
    site: Option<String>,
    product: Option<Product>,
    input: Input,
}

/// Runs it.
///
/// # Errors
/// When the manifests have errors, or no preseed can stand for them.
pub async fn run(args: &RenderArgs, screen: Screen) -> Result<Exit, Failure> {
    let is_json = match screen.format {
        Format::Json if args.member.is_some() => return Err(Failure::usage("a preseed is YAML: leave out --format")),
        Format::Json => true,
        Format::Table | Format::Yaml => false,
        Format::Csv | Format::Compact => return Err(Failure::usage("render prints YAML, or with --format json JSON")),
    };
    let has_sites = args.site.is_some() || args.paths.is_empty() || args.names_sites;
    let inputs = if has_sites { read_sites(args, is_json, screen).await? } else { vec![read_paths(args, screen)?] };

    let mut lines = Vec::new();
    for LoadedInput { site, product, input } in inputs {
        let secrets = match product {
            _ if args.show_secrets => SecretDisplay::Shown,
            Some(_) => SecretDisplay::MaskedWithVariables,
            None => SecretDisplay::Masked,
        };
        let set = RenderedSet::of(input, secrets, is_json || args.origins);
        if is_json {
            lines.extend(document::lines(&set, site.as_deref()));
        } else if let Some(member) = &args.member {
            print_preseed(args, member, product, &set, screen)?;
        } else {
            screen.write_exactly(&manifest::text(&set))?;
            if set.masked() > 0 {
                let masked = plural(set.masked(), "value");
                screen.say(&format!("{masked} masked, so do not apply this output; to print all: --show-secrets"));
            }
        }
    }
    if is_json {
        screen.write_exactly(&document::text(&lines))?;
    }
    Ok(Exit::Done)
}

fn print_preseed(
    args: &RenderArgs,
    member: &str,
    product: Option<Product>,
    set: &RenderedSet,
    screen: Screen,
) -> Result<(), Failure> {
    let product = product.ok_or_else(|| {
        Failure::usage("--member prints a preseed for LXD or Incus, and needs to know which")
            .hint("add --dialect lxd-5.0, lxd or incus, or give the site a `product`")
            .hint("a member of Seedbed takes the manifests themselves: seedbed init --preseed FILE")
    })?;
    let token = args.token_file.as_deref().map(read_text).transpose()?;
    let request = PreseedRequest { member: member.into(), product, token, excludes: &args.excludes };
    let preseed = preseed::of_member(set, &request)?;
    preseed.left_to_apply.iter().for_each(|line| screen.say(&format!("warning: {line}")));
    screen.write_exactly(&preseed.text)
}

fn product_of(dialect: Dialect) -> Option<Product> {
    if let Dialect::Of(product) = dialect { Some(product) } else { None }
}

/// Manifests for a product may have all of Seedbed's fields here, because the output is what that product gets.
fn read_paths(args: &RenderArgs, screen: Screen) -> Result<LoadedInput, Failure> {
    let product = args.dialect.remote_product().or(product_of(args.dialect.into()));
    let dialect = if product.is_some() { Dialect::Auto } else { args.dialect.into() };
    let mut input = Input::gather(&args.paths, &args.layers, &Options { dialect, ..Options::default() })?;
    match product {
        Some(product) => apply_product_rules(&mut input, product),
        None if dialect == Dialect::Auto => input.allow_any_product(),
        None => {}
    }
    Ok(LoadedInput { site: None, product, input: input.checked(&args.paths, screen)? })
}

async fn read_sites(args: &RenderArgs, is_json: bool, screen: Screen) -> Result<Vec<LoadedInput>, Failure> {
    if args.site.is_none() && !args.names_sites && site::find_dir().is_none() {
        return Err(site::no_input());
    }
    if !args.layers.is_empty() || args.dialect != DialectName::Auto {
        return Err(Failure::usage("without a PATH, the sites decide their layers, variables and products"));
    }
    let sites = LocalSites::open(&args.paths, screen).await?;
    let chosen = match &args.site {
        Some(name) => std::slice::from_ref(sites.site(name, screen)?),
        None => sites.file.sites.as_slice(),
    };
    if let [first, _, ..] = chosen
        && !is_json
    {
        return Err(Failure::usage(format!("a manifest is for one site, and there are {}", chosen.len()))
            .hint(format!("choose one: {}", suggest!("render --site {}", first.name)))
            .hint(format!("or print all: {}", suggest!("render --format json"))));
    }
    let mut inputs = Vec::new();
    for batch in chosen.chunks(site::PARALLEL_SITES) {
        for (site, input) in batch.iter().zip(sites.offline_inputs(batch).await) {
            let input = input.checked(&site::arguments(site, &args.paths), screen)?;
            inputs.push(LoadedInput { site: Some(site.name.clone()), product: product_of(site.dialect()), input });
        }
    }
    Ok(inputs)
}
