//! The parts that most handlers take from a request, as one argument.

use std::sync::Arc;

use axum::Extension;
use axum::extract::{Path, State};

use super::query::RequestQuery;
use seedbed_service::access::caller::Caller;
use seedbed_service::server::ServerCore;

/// The parts of a request for a collection; `S` is the state that the handler needs.
pub type CollectionRequest<S = ServerCore> = (State<Arc<S>>, Extension<Caller>, RequestQuery);

/// The parts of a request for one object; `P` are the names in its path.
pub type ObjectRequest<P = String, S = ServerCore> = (State<Arc<S>>, Extension<Caller>, Path<P>, RequestQuery);
