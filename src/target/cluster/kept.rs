//! The kept data of a Seedbed cluster. Its members set the files aside, and give them back in an operation.

use hyper::Method;
use serde_json::{Value, json};

use super::super::{RestoredData, TargetFuture, TargetKeptData};
use super::requests::change;
use seedbed_api::paths;
use seedbed_api::replication::{KeptRestorePost, KeptStatus, ReplicationOverview};
use seedbed_client::Client;

impl TargetKeptData for Client {
    fn kept_data(&self) -> TargetFuture<'_, Vec<KeptStatus>> {
        Box::pin(async move {
            let overview: ReplicationOverview = self.get(paths::FAILOVER).await?;
            Ok([overview.kept, overview.retired].concat())
        })
    }

    fn restore_kept<'a>(&'a self, request: &'a KeptRestorePost) -> TargetFuture<'a, RestoredData> {
        Box::pin(async move {
            let answer = self.send(Method::POST, paths::KEPT, json!(request).to_string().into()).await?;
            let Some(operation) = answer.operation() else { return Ok(RestoredData::default()) };
            let result = json!(self.wait(&operation).await?.metadata);
            let texts = |field: &str| {
                let items = result[field].as_array().into_iter().flatten();
                items.filter_map(Value::as_str).map(str::to_owned).collect()
            };
            Ok(RestoredData { keys: texts("restored"), warnings: texts("warnings") })
        })
    }

    fn delete_kept<'a>(&'a self, id: &'a str) -> TargetFuture<'a, ()> {
        let path = format!("{}?id={}", paths::KEPT, paths::escape(id));
        Box::pin(async move { change(self, Method::DELETE, &path, None).await })
    }
}
