//! Errors that Seedbed finds itself, in the form of a server's, so that commands treat both alike.

use seedbed_api::ApiError;
use seedbed_client::ClientError;

/// An error as if the server had answered with it.
pub fn refused(status: u16, message: String) -> ClientError {
    ClientError::Api { status, message, findings: Vec::new() }
}

/// An error of a decision as that of a call, as if a member had answered with it.
pub fn client_error(ApiError { status, message, findings }: ApiError) -> ClientError {
    ClientError::Api { status, message, findings }
}
