//! The plans of sites: of one or all, against their servers or against a base.

use serde_json::json;

use super::shared_changes::{self, NamedPlan};
use super::{PlanArgs, PlanSubject, exit_against_base, exit_on_server, print, rows, show, with_summary};
use crate::apply::{self, Invocation, UnreadableSecrets, markdown};
use crate::base::sites::{EarlierSites, anchor};
use crate::base::{OpenedBase, for_product};
use crate::output::append;
use crate::overwrite;
use crate::session::Session;
use crate::site::{self, LocalSites, fleet, server, siblings};
use seedbed_manifest::Dialect;
use seedbed_manifest::sites::Site;
use seedbed_model::Finding;
use seedbed_plan::Plan;
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;
use seedbed_terminal::input::Input;
use seedbed_terminal::screen::{Format, Table};

/// Plans the site of `--site`, or else all sites.
pub async fn run(args: &PlanArgs, session: &Session) -> Result<Exit, Failure> {
    let is_for_servers = args.site.is_none() && args.base.base.is_none();
    if args.site.is_none() && !args.names_sites && site::find_dir().is_none() {
        return Err(site::no_input());
    }
    if is_for_servers && (!fleet::is_meant(session) || args.keep.is_requested()) {
        return Err(site::no_input().hint("a plan for one server, or one that is saved, takes one site: --site NAME"));
    }
    if args.site.is_none() && (args.has_declared_options() || args.base.has_dialect()) {
        return Err(Failure::usage("without a PATH, the sites decide the layers, variables, products and pruning"));
    }
    args.base.refuse_remote(session)?;
    let sites = LocalSites::open(&args.paths, session.screen).await?;
    let chosen: Vec<&Site> = match &args.site {
        Some(name) => vec![sites.site(name, session.screen)?],
        None => sites.file.sites.iter().collect(),
    };
    for site in &chosen {
        let (paths, layers) = sites.inputs(site);
        args.outputs().try_for_each(|(option, file)| overwrite::check(option, file, &paths, &layers))?;
    }
    args.summary.iter().try_for_each(|file| append(file, ""))?;

    if is_for_servers {
        return show_all(args, &sites, on_servers(args, &sites, session).await, &[], session);
    }
    let Some(base) = args.base.open(&anchor(&sites))? else { return on_server(args, &sites, chosen[0], session).await };
    let comparison = SiteComparison { args, session, earlier: base.sites(&sites).await?, base, sites: &sites };
    match &args.site {
        Some(_) => comparison.show_one(chosen[0]).await,
        None => comparison.show_all().await,
    }
}

async fn on_server(args: &PlanArgs, sites: &LocalSites, site: &Site, session: &Session) -> Result<Exit, Failure> {
    if args.keep.is_requested() {
        sites.check_finished()?;
    }
    server::check_product(site, session)?;
    let input = sites.input(site, &|input| session.adapt(input)).await;
    args.check_outputs(&input)?;
    let mut summary = None;
    let shown = async {
        if args.keep.is_requested() && !input.loaded.findings.iter().any(Finding::is_error) {
            // A saved plan names the source.
            server::provide_owner(&site.name, &sites.dir, session).await?;
        }
        let subject = subject_on_server(args, sites, site, session).await?;
        show(args, &subject, input, session, &mut summary).await
    };
    let shown = shown.await;
    with_summary(args, shown, summary)
}

async fn subject_on_server(
    args: &PlanArgs,
    sites: &LocalSites,
    site: &Site,
    session: &Session,
) -> Result<PlanSubject, Failure> {
    let mut subject = PlanSubject { site_root: Some(sites.root()), ..subject_of(args, site) };
    // Until its first apply, a cluster has no source for the site, and so nothing to prune.
    if !server::has_owner(&site.name, session).await? {
        subject.how.source = None;
        subject.how.prune = false;
    }
    Ok(subject)
}

/// The plan of one of several sites.
struct SitePlan {
    plan: Plan,
    invocation: Invocation,
    exit: Exit,
}

/// Why one of them has none.
struct SiteFailure {
    failure: Box<Failure>,
    /// The summary of the errors in its manifests.
    summary: Option<String>,
}

async fn on_servers(args: &PlanArgs, sites: &LocalSites, session: &Session) -> Vec<Result<SitePlan, SiteFailure>> {
    let of_site = async |site: &Site, session: &Session| {
        session.allow_forming();
        let input = sites.input(site, &|input| session.adapt(input)).await;
        args.check_outputs(&input)?;
        let subject = subject_on_server(args, sites, site, session).await?;
        let input = subject.checked(args, input, session, &mut None)?;
        let not_in_force = apply::not_in_force::findings(&input.loaded, session).await;
        let invocation =
            subject.invocation(args, input, not_in_force).resolved(UnreadableSecrets::Unknown, session).await?;
        let plan = apply::whole(&invocation, session).await?;
        Ok(SitePlan { exit: exit_on_server(&plan, &invocation, session), plan, invocation })
    };
    let plans = fleet::each(sites, session, of_site).await;
    plans
        .into_iter()
        .map(|plan| plan.map_err(|failure| SiteFailure { failure: Box::new(failure), summary: None }))
        .collect()
}

fn subject_of(args: &PlanArgs, site: &Site) -> PlanSubject {
    PlanSubject {
        title: vec![site::title(site)],
        arguments: site::arguments(site, &args.paths),
        how: site::how(site, &args.how),
        site_root: None,
    }
}

/// The sites of the work tree, and those of a base.
struct SiteComparison<'a> {
    args: &'a PlanArgs,
    session: &'a Session,
    sites: &'a LocalSites,
    base: OpenedBase<'a>,
    earlier: EarlierSites,
}

impl SiteComparison<'_> {
    /// Sets `summary` if the manifests have errors.
    async fn plan(&self, site: &Site, summary: &mut Option<String>) -> Result<(Plan, Invocation), Failure> {
        let input: Input = self.sites.input(site, &|input| for_product(site, input)).await;
        self.args.check_outputs(&input)?;
        let subject = subject_of(self.args, site);
        let input = subject.checked(self.args, input, self.session, summary)?;
        let mut invocation = subject.invocation(self.args, input, Vec::new());
        let earlier = self.base.set_of(&self.earlier, site).await;
        let is_for_lxd = matches!(site.dialect(), Dialect::Of(_));
        let mut plan = self.base.plan(&mut invocation, earlier, is_for_lxd, self.session).await?;
        plan.notes.extend(siblings::moves_against_base(&self.sites.file, site, &plan).await);
        Ok((plan, invocation))
    }

    async fn show_one(&self, site: &Site) -> Result<Exit, Failure> {
        let mut summary = None;
        let shown = async {
            let (plan, invocation) = self.plan(site, &mut summary).await?;
            print((&plan, &invocation), self.args, self.session, &mut summary)?;
            Ok(exit_against_base(&plan))
        };
        let shown = shown.await;
        with_summary(self.args, shown, summary)
    }

    async fn show_all(&self) -> Result<Exit, Failure> {
        let mut plans = Vec::new();
        for site in &self.sites.file.sites {
            let mut summary = None;
            plans.push(match self.plan(site, &mut summary).await {
                Ok((plan, invocation)) => Ok(SitePlan { exit: exit_against_base(&plan), plan, invocation }),
                Err(failure) => Err(SiteFailure { failure: Box::new(failure), summary }),
            });
        }
        show_all(self.args, self.sites, plans, &self.earlier.removed(self.sites), self.session)
    }
}

/// Shows the plans of all sites. One that cannot be planned hides no other. `removed` are the sites that only a base has.
fn show_all(
    args: &PlanArgs,
    sites: &LocalSites,
    plans: Vec<Result<SitePlan, SiteFailure>>,
    removed: &[&str],
    session: &Session,
) -> Result<Exit, Failure> {
    let screen = session.screen;
    let mut exits = Vec::new();
    let mut values = Vec::new();
    let mut summaries = Vec::new();
    let mut accepted = Vec::new();
    let mut table = Table::new(["SITE", "ACTION", "OBJECT", "MEMBER", "FIELD", "BEFORE", "AFTER"]);
    for (site, planned) in sites.file.sites.iter().zip(plans) {
        let mut value = json!({ "site": site.name });
        let failed = match planned {
            Ok(SitePlan { plan, invocation, exit }) => {
                if matches!(screen.format, Format::Table | Format::Compact) {
                    apply::show(&plan, &invocation.title, screen)?;
                }
                for [action, object, member, field, before, after] in rows(&plan) {
                    table.push([site.name.clone(), action, object, member, field, before, after]);
                }
                exits.push(exit);
                value["plan"] = json!(plan);
                let refusal = apply::barred(&plan, &invocation);
                let failed = refusal.map(|failure| (failure, Some(markdown::summary(&plan, &invocation.title))));
                accepted.extend(failed.is_none().then(|| NamedPlan {
                    site: site.name.clone(),
                    title: invocation.title,
                    plan,
                }));
                failed
            }
            Err(SiteFailure { failure, summary }) => Some((*failure, summary)),
        };
        if let Some((failure, summary)) = failed {
            let failure = fleet::named(site, failure);
            value["error"] = json!(failure.message);
            summaries.push(summary.unwrap_or_else(|| markdown::failure(&failure.message, &[])));
            exits.push(screen.fail(&failure));
        }
        values.push(value);
    }
    summaries.extend(shared_changes::summaries(&accepted));
    for name in removed {
        let text =
            format!("The site {name} is no longer declared: its controller or source stalls, and its objects stay.");
        screen.say(&text);
        summaries.push(format!("{text}\n"));
        exits.push(Exit::Changes);
    }
    match screen.format {
        Format::Json | Format::Yaml => {
            screen.write_value(&json!({ "format_version": 1, "sites": values, "removed": removed }))?
        }
        Format::Csv => screen.write(&table.csv())?,
        Format::Table | Format::Compact => {}
    }
    args.summary.iter().try_for_each(|file| append(file, &markdown::joined(&summaries)))?;
    Ok(Exit::worst(exits))
}
