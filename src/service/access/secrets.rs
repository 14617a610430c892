//! Random secrets, and their comparison in constant time.

use data_encoding::HEXLOWER;

use seedbed_api::ApiError;
pub use seedbed_client::signature::is_same;

const BYTES: usize = 32;

/// A new secret: 64 hex digits from the system's random numbers.
///
/// # Errors
/// When the system gives none.
pub fn random() -> Result<String, ApiError> {
    let mut bytes = [0; BYTES];
    getrandom::fill(&mut bytes)
        .map_err(|cause| ApiError::failed(format!("the system cannot provide random numbers: {cause}")))?;
    Ok(HEXLOWER.encode(&bytes))
}
