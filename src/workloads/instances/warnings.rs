//! The warnings of requests that create or change an instance. Their operations carry them.

use seedbed_model::Key;
use seedbed_plan::hazards;
use seedbed_service::server::ServerCore;

/// The warnings for the stored instance. A failed read gives none, because the request itself may have succeeded.
pub fn of(server: &ServerCore, key: &Key) -> Vec<String> {
    let state = server.replica.store().part(&|known| hazards::read_set(key, known));
    state.map(|state| hazards::of_stored(key, &state)).unwrap_or_default()
}
