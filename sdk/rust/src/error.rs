//! Errors and status codes.

use std::{error::Error, fmt, io};

/// How a call failed. Names, numbers and meanings are those of gRPC, and of `enum rpcnet_code`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Code {
    /// The caller gave up.
    Cancelled = 1,
    /// An error that has only a text.
    Unknown = 2,
    /// The parameters are wrong in any state of the service.
    InvalidArgument = 3,
    /// The time ran out. The call may have had its effect.
    DeadlineExceeded = 4,
    /// What the call names does not exist.
    NotFound = 5,
    /// What the call would create exists.
    AlreadyExists = 6,
    /// This caller may not do that.
    PermissionDenied = 7,
    /// Above a rate, a quota or a size.
    ResourceExhausted = 8,
    /// Not in the present state: the caller should not simply try again.
    FailedPrecondition = 9,
    /// A conflict: the caller should begin the whole sequence of calls again.
    Aborted = 10,
    /// Past the present end of something.
    OutOfRange = 11,
    /// There is no such method.
    Unimplemented = 12,
    /// The service is broken.
    Internal = 13,
    /// Not now, or not here: another try may succeed.
    Unavailable = 14,
    /// Data is lost or damaged for good.
    DataLoss = 15,
    /// The caller has not proved who it is.
    Unauthenticated = 16,
}

/// The error of a handler, or of the server.
///
/// All variants but `Status` are those of the crate rpcnet, and callers get the same texts. Their codes follow from
/// these texts, as for a server of that crate.
#[derive(Debug)]
#[non_exhaustive]
pub enum RpcError {
    /// An error with a code of your choice. As an item, it ends its stream.
    Status {
        /// What kind of error it is.
        code: Code,
        /// For people. The caller sees at most 1,000 bytes.
        text: String,
        /// For programs; may be empty. More than 1,000 bytes are left out.
        details: Vec<u8>,
    },
    /// Has the code `Unavailable`.
    ConnectionError(String),
    /// Has the code `Unknown`. Generated servers use it for the errors of a service.
    StreamError(String),
    /// Has the code `Unknown`.
    TlsError(String),
    /// Has the code `InvalidArgument`.
    SerializationError(bincode::Error),
    /// Has the code `DeadlineExceeded`.
    Timeout,
    /// Has the code `Unimplemented`.
    UnknownMethod(String),
    /// Has the code `Unknown`.
    ConfigError(String),
    /// Has the code `Unknown`.
    IoError(io::Error),
    /// Has the code `Internal`.
    InternalError(String),
    /// Has the code `Unknown`.
    InvalidToken,
    /// Has the code `Unknown`.
    MigrationRejected,
}

impl RpcError {
    /// An error with a code and a text.
    pub fn new(code: Code, text: impl Into<String>) -> Self {
        Self::Status { code, text: text.into(), details: Vec::new() }
    }

    /// The error of a typed service. It has the text that generated servers give it, and typed clients in C and
    /// Python also get its fields.
    pub fn typed<E: serde::Serialize + fmt::Debug>(code: Code, error: &E) -> Self {
        let details = bincode::serialize(error).unwrap_or_default();
        Self::Status { code, text: format!("Stream error: {error:?}"), details }
    }
}

impl fmt::Display for RpcError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Status { text, .. } => f.write_str(text),
            Self::ConnectionError(why) => write!(f, "Connection error: {why}"),
            Self::StreamError(why) => write!(f, "Stream error: {why}"),
            Self::TlsError(why) => write!(f, "TLS error: {why}"),
            Self::SerializationError(why) => write!(f, "Serialization error: {why}"),
            Self::Timeout => f.write_str("Request timeout"),
            Self::UnknownMethod(name) => write!(f, "Unknown method: {name}"),
            Self::ConfigError(why) => write!(f, "Configuration error: {why}"),
            Self::IoError(why) => write!(f, "IO error: {why}"),
            Self::InternalError(why) => write!(f, "Internal error: {why}"),
            Self::InvalidToken => f.write_str("Invalid migration token"),
            Self::MigrationRejected => f.write_str("Migration rejected"),
        }
    }
}

impl Error for RpcError {
    fn source(&self) -> Option<&(dyn Error + 'static)> {
        match self {
            Self::SerializationError(why) => Some(why),
            Self::IoError(why) => Some(why),
            _ => None,
        }
    }
}

impl From<bincode::Error> for RpcError {
    fn from(why: bincode::Error) -> Self {
        Self::SerializationError(why)
    }
}

impl From<io::Error> for RpcError {
    fn from(why: io::Error) -> Self {
        Self::IoError(why)
    }
}
