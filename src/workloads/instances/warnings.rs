//! The warnings of requests that create or change an instance. Their operations carry them.

use seedbed_model::{Key, MemberName};
use seedbed_plan::hazards;
use seedbed_service::access::caller::Caller;
use seedbed_service::access::scope::AccessScope;
use seedbed_service::plans::moves::left_by_move;
use seedbed_service::server::ServerCore;

/// The warnings for the stored instance. A failed read gives none, because the request itself may have succeeded.
pub fn of(server: &ServerCore, key: &Key) -> Vec<String> {
    let state = server.replica.store().part(&|known| hazards::read_set(key, known));
    state.map(|state| hazards::of_stored(key, &state)).unwrap_or_default()
}

/// The warnings for an instance that was on `from`. Forwards belong to the default project, which a restricted caller may not see.
pub fn of_move(server: &ServerCore, caller: &Caller, instance: &Key, from: Option<&MemberName>) -> Vec<String> {
    let from = from.filter(|_| matches!(caller.scope(), AccessScope::Everything));
    from.map(|from| left_by_move(server, std::slice::from_ref(instance), from)).unwrap_or_default()
}
