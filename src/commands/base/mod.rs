//! `plan --base PATH|REF`: loads an earlier set of manifests, and plans against it without any cluster.

mod references;
mod revision;
pub mod sites;

use std::path::Path;

use clap::Args;
use seedbed_plan::{Action, BaseComparison, Mode, Plan, TrialLosses};

use crate::apply::{Invocation, resolved};
use crate::overwrite;
use crate::session::{Session, failure};
use crate::validate::DialectName;
use revision::CheckedOutRevision;
use seedbed_gitops::reference_notes;
use seedbed_gitops::round::subjects;
use seedbed_manifest::sites::Site;
use seedbed_manifest::{Dialect, Options};
use seedbed_model::{ClusterState, Code, Desired, Finding, Key, Severity};
use seedbed_target::TargetError;
use seedbed_target_lxd::complete_against_base;
use seedbed_target_lxd::product::apply_product_rules;
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;
use seedbed_terminal::input::{Input, nothing};
use seedbed_terminal::layers::LayerArgs;

/// The options that need a cluster, or secrets.
const EXCLUDED: [&str; 7] = ["out", "save", "target", "exclude", "take_over", "resume", "show_secrets"];

/// How many errors of a base are shown.
const ERRORS_MAX: usize = 10;

/// The digits of the shortest hash that git prints.
const SHORT_HASH: usize = 7;

/// The options of a plan without a cluster.
#[derive(Args, Debug)]
pub struct BaseArgs {
    /// Compare with earlier manifests instead of a cluster: a file or directory, or the same paths at a git revision; without PATH, for every site
    #[arg(long, value_name = "PATH|REF", conflicts_with_all = EXCLUDED)]
    pub base: Option<String>,
    /// With --base: the product that the files are for, if that is not Seedbed
    #[arg(long, value_enum, value_name = "PRODUCT", requires = "base", hide_possible_values = true)]
    dialect: Option<DialectName>,
}

impl BaseArgs {
    fn other_product(&self) -> Option<Dialect> {
        let name = self.dialect?;
        let dialect = name.remote_product().map_or(Dialect::from(name), Dialect::Of);
        matches!(dialect, Dialect::Of(_)).then_some(dialect)
    }

    pub fn has_dialect(&self) -> bool {
        self.dialect.is_some()
    }

    pub fn refuse_remote(&self, session: &Session) -> Result<(), Failure> {
        if self.base.is_some() && session.remote.remote_url.is_some() {
            return Err(Failure::usage("--base compares files, and takes no --remote").hint("leave one of them out"));
        }
        Ok(())
    }

    /// Reads manifests for the product of `--dialect`, or else for the server.
    pub fn gather(&self, paths: &[String], layers: &LayerArgs, session: &Session) -> Result<Input, Failure> {
        self.refuse_remote(session)?;
        let mut input = session.gather_manifests(paths, layers)?;
        self.adapt(&mut input);
        Ok(input)
    }

    /// Refuses an output file with content that the manifests of a git revision name. [`Self::plan`] reports an unusable base.
    pub fn check_output(&self, option: &str, file: &Path, inputs: (&[String], &LayerArgs)) -> Result<(), Failure> {
        if let Some(name) = self.base.as_ref().filter(|_| file.metadata().is_ok_and(|it| it.len() > 0))
            && let Ok(Some(revision)) = revision_named(name, anchor_of(inputs.0))
            && let Ok((paths, layers, _)) = earlier_inputs(name, Some(&revision), inputs)
        {
            overwrite::check(option, file, &paths, &layers)?;
        }
        Ok(())
    }

    /// What the other product refuses depends on its version, which only its server knows.
    fn adapt(&self, input: &mut Input) {
        if let Some(dialect) = self.other_product() {
            match self.dialect.and_then(DialectName::remote_product) {
                Some(product) => apply_product_rules(input, product),
                None => {
                    let unknown_keys = input.read_as(dialect).into_iter().filter(|it| it.code == Code::ProductLacksKey);
                    input.loaded.findings.extend(unknown_keys.map(|it| Finding { severity: Severity::Warning, ..it }));
                }
            }
            without_remotes(input);
            input.loaded.findings.retain(|finding| !dialect.leaves_out(finding.code));
        }
    }

    /// The base of a command whose files are in the checkout around `anchor`; `None` without `--base`.
    pub fn open(&self, anchor: &Path) -> Result<Option<OpenedBase<'_>>, Failure> {
        let Some(name) = &self.base else { return Ok(None) };
        Ok(Some(OpenedBase { name, revision: revision_named(name, anchor)? }))
    }

    /// The plan of an invocation whose references are not resolved; `None` without `--base`.
    pub async fn plan(
        &self,
        invocation: &mut Invocation,
        (paths, layers): (&[String], &LayerArgs),
        session: &Session,
    ) -> Result<Option<Plan>, Failure> {
        let Some(base) = self.open(anchor_of(paths))? else { return Ok(None) };
        let earlier = self.load(&base, (paths, layers))?;
        let mut plan = base.plan(invocation, earlier, self.other_product().is_some(), session).await?;
        if self.is_for_preseed() && removes_something(&plan) {
            let text = "this is the plan of an apply by Seedbed: `init --preseed` removes no key, device or object";
            plan.notes.push(assumed(text.to_owned()));
        }
        Ok(Some(plan))
    }

    /// Whether the `init --preseed` of LXD or Incus applies the files.
    fn is_for_preseed(&self) -> bool {
        self.other_product().is_some() && self.dialect.and_then(DialectName::remote_product).is_none()
    }

    fn load(&self, base: &OpenedBase<'_>, (paths, layers): (&[String], &LayerArgs)) -> Result<EarlierSet, Failure> {
        let revision = base.revision.as_ref();
        let (paths, layers, mut notes) = earlier_inputs(base.name, revision, (paths, layers))?;
        let mut input = Input::gather(&paths, &layers, &Options::default())?;
        if input.is_nothing() && revision.is_none() {
            return Err(nothing(&paths, &input.loaded.findings));
        }
        if !input.is_nothing() {
            self.adapt(&mut input);
            notes.extend(errors_as_warnings(base, &input.loaded.findings));
        }
        Ok(EarlierSet { desired: input.loaded.desired, notes })
    }
}

/// The path or the git revision of `--base`.
pub struct OpenedBase<'a> {
    name: &'a str,
    revision: Option<CheckedOutRevision>,
}

/// What a base declares.
pub struct EarlierSet {
    desired: Desired,
    /// Notes on the files that it lacks, and its errors as warnings.
    notes: Vec<Finding>,
}

impl OpenedBase<'_> {
    /// The plan of an invocation whose references are not resolved.
    pub async fn plan(
        &self,
        invocation: &mut Invocation,
        earlier: EarlierSet,
        is_for_lxd: bool,
        session: &Session,
    ) -> Result<Plan, Failure> {
        invocation.title = format!("{} against {}", invocation.title, self.name);
        let EarlierSet { desired: mut base, mut notes } = earlier;
        let mut desired = invocation.desired.clone();
        notes.extend(reference_notes(&mut desired));
        notes.extend(references::replace(&mut base, &mut desired));
        // No reference is left to read. This removes escapes, and refuses references in keys that take none.
        let mut base = resolved(base, session).await?;
        let desired = resolved(desired, session).await?;
        let mode = if invocation.is_merge { Mode::Merge } else { Mode::Declarative };
        let sync_policy = &invocation.sync_policy;
        let mut plan = loop {
            let comparison = BaseComparison { base: &base, desired: &desired, mode, sync_policy, is_for_lxd };
            let is_declared = |key: &Key| base.objects.contains_key(key) || desired.objects.contains_key(key);
            let of_server = |plan: &mut Plan, state: &ClusterState| {
                if is_for_lxd {
                    complete_against_base(plan, state, &is_declared);
                }
            };
            let errors = match comparison.checked_plan(&of_server) {
                Ok(plan) => break plan,
                Err(errors) if base.objects.is_empty() => return Err(failure(TargetError::barred(errors))),
                Err(errors) => errors,
            };
            // No cluster has applied the objects with errors. If these name none, it has applied nothing.
            let refused = subjects(&errors, &base);
            base.objects.retain(|key, _| !refused.is_empty() && !refused.contains(key));
            notes.extend(errors_as_warnings(self, &errors));
        };
        notes.extend(invocation.rollback.iter().flat_map(|_| plan.rollback_warnings(TrialLosses::Nothing)));
        plan.notes.splice(0..0, notes);
        Ok(plan)
    }
}

/// Applies the rules of a site's product, for a plan against a base.
pub fn for_product(site: &Site, input: &mut Input) {
    if let Dialect::Of(product) = site.dialect() {
        apply_product_rules(input, product);
        without_remotes(input);
    }
}

/// No server stores where a member has come from.
fn without_remotes(input: &mut Input) {
    for declared in input.loaded.desired.objects.values_mut() {
        declared.spec.0.remove(seedbed_manifest::MEMBER_REMOTE);
    }
}

fn removes_something(plan: &Plan) -> bool {
    plan.changes
        .iter()
        .any(|change| change.action == Action::Delete || change.fields.iter().any(|field| field.after.is_none()))
}

fn assumed(text: String) -> Finding {
    Finding { severity: Severity::Note, ..Code::AssumedState.warning(text) }
}

fn anchor_of(paths: &[String]) -> &Path {
    Path::new(paths.first().map_or(".", String::as_str))
}

/// The paths and layers of the base, and notes on the files that it lacks.
fn earlier_inputs(
    name: &str,
    revision: Option<&CheckedOutRevision>,
    (paths, layers): (&[String], &LayerArgs),
) -> Result<(Vec<String>, LayerArgs, Vec<Finding>), Failure> {
    let (mut layers, mut notes) = (layers.clone(), Vec::new());
    let mut note = |text: String| notes.push(assumed(text));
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
fn revision_named(name: &str, anchor: &Path) -> Result<Option<CheckedOutRevision>, Failure> {
    match (revision::find(name, anchor), Path::new(name).exists()) {
        (Ok((root, commit)), false) => CheckedOutRevision::of(root, &commit).map(Some),
        (Err(_), true) => Ok(None),
        (Ok(_), true) => Err(Failure::usage(format!("the base `{name}` is both a path and a git revision"))
            .hint(format!("write ./{name} for the path, or {name}~0 for the revision"))),
        (Err(why), false) => Err(no_base(name, why)),
    }
}

/// `why` is what git has said.
fn no_base(name: &str, why: String) -> Failure {
    if name.is_empty() {
        return Failure::new(Exit::NoInput, "the base is empty").hint("check the variable or the command after --base");
    }
    if why.contains("dubious ownership") {
        return Failure::new(
            Exit::NoInput,
            format!("git refuses to read the base `{name}`: another user owns the checkout"),
        )
        .detail(why)
        .hint("if you trust it, run this at its top: git config --global --add safe.directory \"$PWD\"");
    }
    let mut failure =
        Failure::new(Exit::NoInput, format!("the base `{name}` is neither a path nor a git revision")).detail(why);
    let is_hash = name.len() >= SHORT_HASH && name.chars().all(|letter| letter.is_ascii_hexdigit());
    if !is_hash && !name.starts_with("origin/") {
        failure = failure.hint(format!("for a branch that is not checked out: --base origin/{name}"));
    }
    failure.hint("a shallow clone lacks other commits: set `fetch-depth: 0` on GitHub, or `GIT_DEPTH: \"0\"` on GitLab")
}

/// The change that corrects a base has to get a plan too.
fn errors_as_warnings(base: &OpenedBase<'_>, findings: &[Finding]) -> Vec<Finding> {
    let name = base.name;
    let warning = |error: &Finding| {
        let text = error.to_string();
        let text = base.revision.as_ref().map_or(text.clone(), |revision| revision.with_names_in(name, &text));
        Code::AssumedState
            .warning(format!("no cluster has applied the base {name}, so this plan may lack changes: {text}"))
            .helping("for a complete plan, give --base the last manifests that were applied")
    };
    findings.iter().filter(|finding| finding.is_error()).take(ERRORS_MAX).map(warning).collect()
}
