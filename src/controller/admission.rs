//! What `seedbed watch` adds to the files of a set, and which paths of a commit it refuses.

use super::host::WatchHost;
use super::origin;
use seedbed_commands::site::of_paths::EnclosingSites;
use seedbed_gitops::FileStamps;
use seedbed_gitops::site::SetFiles;
use seedbed_terminal::failure::Failure;

impl WatchHost<'_> {
    /// Adds the variables of the command line. With `--git`, a file of them is that of the commit, if that has it.
    pub(super) fn add_variables(&self, files: &mut SetFiles, stamps: &mut FileStamps) -> Result<(), Failure> {
        let mut named = self.named.clone();
        let checkout = files.loader.roots.top.as_deref().filter(|_| files.loader.is_commit);
        for file in named.layers.vars.iter_mut().chain(&mut named.layers.env_file) {
            let committed = checkout.filter(|_| origin::is_in_repository(file)).map(|dir| dir.join(&*file));
            match committed.filter(|committed| committed.is_file()) {
                Some(committed) => *file = committed,
                None if file.is_file() => stamps.add(file.clone()),
                None => {}
            }
        }
        let (variables, warnings) = named.variables()?;
        files.loader.recipe.variables = variables;
        files.findings.extend(warnings);
        Ok(())
    }

    /// Why the paths in a commit are not applied, if they are only a part of its sites.
    pub(super) async fn part_of_site(&self, files: &SetFiles) -> Option<String> {
        let is_unnamed = files.loader.is_commit && files.site.is_none() && self.args.how.source.is_none();
        let checkout = files.loader.roots.top.as_deref().filter(|_| is_unnamed)?;
        let sites = EnclosingSites::of_commit(checkout, &self.args.paths).await?;
        Some(format!("{}: {}", sites.reason(), sites.remedy()))
    }
}
