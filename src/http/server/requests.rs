//! The parts that most handlers take from a request, as one argument.

use std::sync::Arc;

use axum::Extension;
use axum::extract::{Path, State};

use super::query::RequestQuery;
use seedbed_service::access::caller::Caller;
use seedbed_service::server::Server;

/// The parts of a request for a collection.
pub type CollectionRequest = (State<Arc<Server>>, Extension<Caller>, RequestQuery);

/// The parts of a request for one object; `P` are the names in its path.
pub type ObjectRequest<P = String> = (State<Arc<Server>>, Extension<Caller>, Path<P>, RequestQuery);
