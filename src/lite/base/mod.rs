//! `plan --base PATH|REF`: loads an earlier set of manifests, and plans against it without any cluster.

mod references;
mod revision;

use std::path::Path;

use clap::Args;
use seedbed_plan::{BaseComparison, Mode, Plan, TrialLosses};

use crate::apply::{Invocation, resolved};
use crate::overwrite;
use crate::session::Session;
use crate::validate::DialectName;
use revision::CheckedOutRevision;
use seedbed_manifest::{Dialect, Options};
use seedbed_model::{Code, Desired, Finding, Severity};
use seedbed_sync::reference_notes;
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;
use seedbed_terminal::input::{Input, nothing};
use seedbed_terminal::layers::LayerArgs;

/// The options that need a cluster, or secrets.
const EXCLUDED: [&str; 7] = ["out", "save", "target", "exclude", "take_over", "resume", "show_secrets"];

/// The options of a plan without a cluster.
#[derive(Args, Debug)]
pub struct BaseArgs {
    /// Compare with earlier manifests instead of a cluster: a file or directory, or the same paths at a git revision
    #[arg(long, value_name = "PATH|REF", conflicts_with_all = EXCLUDED)]
    pub base: Option<String>,
    /// With --base: the product that the files are for, if that is not Seedbed
    #[arg(long, value_enum, value_name = "PRODUCT", requires = "base", hide_possible_values = true)]
    dialect: Option<DialectName>,
}

impl BaseArgs {
    fn other_product(&self) -> Option<Dialect> {
        self.dialect.map(Dialect::from).filter(|dialect| matches!(dialect, Dialect::Of(_)))
    }

    /// Reads manifests for the product of `--dialect`, or else for the server.
    pub fn gather(&self, paths: &[String], layers: &LayerArgs, session: &Session) -> Result<Input, Failure> {
        if self.base.is_some() && session.remote.remote_url.is_some() {
            return Err(Failure::usage("--base compares files, and takes no --remote").hint("leave one of them out"));
        }
        let mut input = session.gather_manifests(paths, layers)?;
        self.adapt(&mut input);
        Ok(input)
    }

    /// Refuses an output file with content that the manifests of a git revision name. [`Self::plan`] reports an unusable base.
    pub fn check_output(&self, option: &str, file: &Path, inputs: (&[String], &LayerArgs)) -> Result<(), Failure> {
        if let Some(name) = self.base.as_ref().filter(|_| file.metadata().is_ok_and(|it| it.len() > 0))
            && let Ok(Some(revision)) = revision_named(name, inputs.0)
            && let Ok((paths, layers, _)) = earlier_inputs(name, Some(&revision), inputs)
        {
            overwrite::check(option, file, &paths, &layers)?;
        }
        Ok(())
    }

    /// What the other product refuses depends on its version, which only its server knows.
    fn adapt(&self, input: &mut Input) {
        if let Some(dialect) = self.other_product() {
            input.read_as(dialect);
            // No server stores where a member has come from.
            for declared in input.loaded.desired.objects.values_mut() {
                declared.spec.0.remove(seedbed_manifest::MEMBER_REMOTE);
            }
            input.loaded.findings.retain(|finding| !dialect.leaves_out(&finding.code));
        }
    }

    /// The plan of an invocation whose references are not resolved; `None` without `--base`.
    pub async fn plan(
        &self,
        invocation: &mut Invocation,
        (paths, layers): (&[String], &LayerArgs),
        session: &Session,
    ) -> Result<Option<Plan>, Failure> {
        let Some(name) = &self.base else { return Ok(None) };
        invocation.title = format!("{} against {name}", invocation.title);
        let revision = revision_named(name, paths)?;
        let (mut base, mut notes) = self.load(name, revision.as_ref(), (paths, layers))?;
        let mut desired = invocation.desired.clone();
        notes.extend(reference_notes(&mut desired));
        notes.extend(references::replace(&mut base, &mut desired));
        // No reference is left to read. This removes escapes, and refuses references in keys that take none.
        let (base, desired) = (resolved(base, session).await?, resolved(desired, session).await?);
        let comparison = BaseComparison {
            base: &base,
            desired: &desired,
            mode: if invocation.is_merge { Mode::Merge } else { Mode::Declarative },
            sync_policy: &invocation.sync_policy,
            is_for_lxd: self.other_product().is_some(),
        };
        let mut plan = comparison.plan().map_err(|errors| invalid(name, revision.as_ref(), &errors))?;
        notes.extend(invocation.rollback.iter().flat_map(|_| plan.rollback_warnings(TrialLosses::Nothing)));
        plan.notes.splice(0..0, notes);
        Ok(Some(plan))
    }

    /// What the base declares, and notes on the files that it lacks.
    fn load(
        &self,
        name: &str,
        revision: Option<&CheckedOutRevision>,
        (paths, layers): (&[String], &LayerArgs),
    ) -> Result<(Desired, Vec<Finding>), Failure> {
        let (paths, layers, notes) = earlier_inputs(name, revision, (paths, layers))?;
        let mut input = Input::gather(&paths, &layers, &Options::default())?;
        if input.is_nothing() {
            return revision
                .map(|_| (Desired::default(), notes))
                .ok_or_else(|| nothing(&paths, &input.loaded.findings));
        }
        self.adapt(&mut input);
        match input.loaded.is_usable() {
            true => Ok((input.loaded.desired, notes)),
            false => Err(invalid(name, revision, &input.loaded.findings)),
        }
    }
}

/// The paths and layers of the base, and notes on the files that it lacks.
fn earlier_inputs(
    name: &str,
    revision: Option<&CheckedOutRevision>,
    (paths, layers): (&[String], &LayerArgs),
) -> Result<(Vec<String>, LayerArgs, Vec<Finding>), Failure> {
    let (mut layers, mut notes) = (layers.clone(), Vec::new());
    let mut note = |text: String| notes.push(Finding { severity: Severity::Note, ..Code::AssumedState.warning(text) });
    let shared = |path: &Path| format!("{} is used for both sides, so its changes are not shown", path.display());
    for file in layers.vars.iter_mut().chain(&mut layers.env_file) {
        match revision.and_then(|it| it.counterpart(file).ok().flatten()) {
            Some(earlier) => *file = earlier,
            None => note(shared(file)),
        }
    }
    let mut paths = paths.to_vec();
    if let Some(revision) = revision {
        for list in [&mut paths, &mut layers.overlays] {
            for path in std::mem::take(list) {
                match revision.counterpart(Path::new(&path))? {
                    Some(earlier) => list.push(earlier.to_string_lossy().into_owned()),
                    None => note(format!("{name} has no {path}, so all of that counts as new")),
                }
            }
        }
    } else {
        paths = vec![name.to_owned()];
        layers.overlays.iter().for_each(|overlay| note(shared(Path::new(overlay))));
    }
    Ok((paths, layers, notes))
}

/// The revision that `--base` names; `None` if it names a path.
fn revision_named(name: &str, paths: &[String]) -> Result<Option<CheckedOutRevision>, Failure> {
    match (revision::find(name, Path::new(paths.first().map_or(".", String::as_str))), Path::new(name).exists()) {
        (Ok((root, commit)), false) => CheckedOutRevision::of(root, &commit).map(Some),
        (Err(_), true) => Ok(None),
        (Ok(_), true) => Err(Failure::usage(format!("the base `{name}` is both a path and a git revision"))
            .hint(format!("write ./{name} for the path, or {name}~0 for the revision"))),
        (Err(why), false) => {
            Err(Failure::new(Exit::NoInput, format!("the base `{name}` is neither a path nor a git revision"))
                .detail(why)
                .hint("a shallow clone lacks other branches: git fetch origin BRANCH, then use --base FETCH_HEAD"))
        }
    }
}

fn invalid(name: &str, revision: Option<&CheckedOutRevision>, findings: &[Finding]) -> Failure {
    let failure = Failure::new(Exit::Failed, format!("the base {name} has errors, so no cluster has applied it"));
    let errors = findings.iter().filter(|finding| finding.is_error()).map(Finding::to_string);
    errors
        .map(|text| revision.map_or(text.clone(), |it| it.with_names_in(name, &text)))
        .fold(failure, Failure::detail)
        .hint("give --base the last manifests that were applied")
}
