//! The status and the drift of an LXD or Incus.

use super::server::LxdTarget;
use crate::records::controller::ControllerRecords;
use crate::records::inventory::Inventory;
use crate::snapshot::guest_files::GuestFiles;
use crate::{drift, mapping, view};
use seedbed_api::{DriftRequest, ObjectsReply, RunningStep};
use seedbed_model::{ClusterState, Desired, Key, Spec, printable, suggest};
use seedbed_target::{
    ManualChanges, ProblemList, ServerDrift, TargetCore as _, TargetError, TargetFuture, TargetInspection,
};

impl TargetInspection for LxdTarget {
    fn with_sources<'a>(&'a self, mut reply: ObjectsReply, keys: &'a [Key]) -> TargetFuture<'a, ObjectsReply> {
        Box::pin(async move {
            ControllerRecords::of(&self.link).await?.add_to(&mut reply, keys).await?;
            Ok(reply)
        })
    }

    fn unread_lists(&self) -> Vec<String> {
        self.with_last_read(|snapshot| snapshot.unread.iter().map(ToString::to_string).collect()).unwrap_or_default()
    }

    /// It can only list everything.
    fn problems(&self) -> TargetFuture<'_, ProblemList> {
        Box::pin(async move {
            let objects = self.read(&[]).await?;
            Ok(ProblemList { reply: self.with_sources(objects, &[]).await?, total: None })
        })
    }

    /// Its clients make all steps.
    fn running_steps(&self) -> TargetFuture<'_, Vec<RunningStep>> {
        Box::pin(async { Ok(Vec::new()) })
    }

    fn drift<'a>(&'a self, request: &'a DriftRequest) -> TargetFuture<'a, ServerDrift> {
        Box::pin(async move {
            let snapshot = self.link.snapshot().await?;
            let inventory = Inventory::of(&snapshot)?;
            if let Some(name) = &request.source
                && inventory.entries().all(|(_, entry)| entry.management.source.as_ref() != Some(name))
            {
                let text = format!("no object belongs to a source `{}`: see `{}`", printable(name), suggest!("status"));
                return Err(TargetError::invalid(text));
            }
            let applied: Vec<(Key, Spec)> =
                inventory.entries().filter_map(|(key, entry)| Some((key, entry.last_applied()?))).collect();
            let applied = applied.iter().map(|(key, digests)| (key.clone(), digests)).collect();
            let files = GuestFiles::read(&self.link.client, &snapshot, applied).await;
            Ok(drift::report(request, &snapshot, (&inventory, &files)))
        })
    }

    fn manual_changes(&self) -> TargetFuture<'_, ManualChanges> {
        Box::pin(async move {
            let ServerDrift { report, uncompared_secrets } = self.drift(&DriftRequest::default()).await?;
            let of_objects = report.unknown.into_iter().filter(|unknown| unknown.is_of_object());
            let notes = of_objects.map(|unknown| unknown.why).collect();
            Ok(ManualChanges { items: report.drift, notes, uncompared_secrets })
        })
    }

    fn as_stored(&self, desired: &Desired) -> Desired {
        mapping::respelled(desired.clone())
    }

    /// The inventory has only digests, so a declared value is known if the server or `stored` still has it.
    fn complete_read(
        &self,
        stored: &Desired,
        state: &mut ClusterState,
        export: &mut Desired,
    ) -> Result<(), TargetError> {
        self.finish_export(export)?;
        let applied = self.with_last_read(|snapshot| view::last_declarations(stored, snapshot));
        let mut applied = applied.transpose()?.unwrap_or_default();
        for object in state.objects.values_mut() {
            object.applied = applied.remove(&object.key);
        }
        Ok(())
    }
}
