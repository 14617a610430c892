//! One endpoint of the API, and how OpenAPI describes it.

use hyper::Method;
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde_json::{Map, Value, json};

use seedbed_api::{Operation, paths};
use seedbed_kinds::Resource as _;
use seedbed_kinds::project::Project;
use seedbed_service::access::permission::Permission;

/// An object that has no type of its own in this program.
pub type InlineObject = Map<String, Value>;

/// A parameter of the query: its name, its type in JSON Schema and its meaning.
pub type Parameter = (&'static str, &'static str, &'static str);

/// `?target=`.
pub const TARGET: Parameter = ("target", "string", "The target member.");
/// `?recursion=`.
pub const RECURSION: Parameter = ("recursion", "integer", "1 for objects instead of paths, 2 for their state, too.");
/// `?filter=`.
pub const FILTER: Parameter = ("filter", "string", "As in: name eq web.* and not status eq running");
/// `?all-projects=`.
pub const ALL_PROJECTS: Parameter = ("all-projects", "boolean", "Those of all projects.");
const PROJECT: Parameter = (Project::KIND, "string", "The project; `default` without one.");

/// The media type of files.
pub const BYTES: &str = "application/octet-stream";
const JSON: &str = "application/json";

type SchemaOf = fn(&mut SchemaGenerator) -> Schema;

/// A path with a method, what it takes and what it may respond with.
#[derive(Clone)]
pub struct Endpoint {
    method: Method,
    path: String,
    summary: String,
    query: Vec<Parameter>,
    body: Option<SchemaOf>,
    takes_bytes: bool,
    outcomes: Vec<Outcome>,
}

#[derive(Clone, Copy)]
enum Outcome {
    Value(SchemaOf),
    Created,
    Operation,
    Media(&'static str),
    Websocket,
    Upgrade,
}

/// A path below `/1.0`, from which its endpoints are made.
pub struct At(String);

/// This path below `/1.0`. Its parameters stand in braces.
pub fn at(path: &str) -> At {
    At(format!("{}{path}", paths::SERVER))
}

impl At {
    /// The path with more segments.
    pub fn join(&self, segments: &str) -> Self {
        Self(format!("{}/{segments}", self.0))
    }

    /// Its `GET`.
    pub fn get(&self, summary: &str) -> Endpoint {
        self.endpoint(Method::GET, summary)
    }

    /// Its `POST`.
    pub fn post(&self, summary: &str) -> Endpoint {
        self.endpoint(Method::POST, summary)
    }

    /// Its `PUT`.
    pub fn put(&self, summary: &str) -> Endpoint {
        self.endpoint(Method::PUT, summary)
    }

    /// Its `PATCH`.
    pub fn patch(&self, summary: &str) -> Endpoint {
        self.endpoint(Method::PATCH, summary)
    }

    /// Its `DELETE`.
    pub fn delete(&self, summary: &str) -> Endpoint {
        self.endpoint(Method::DELETE, summary)
    }

    /// The `GET`, `PUT` and `PATCH` of an object that is shown as `T` and changed by `P`.
    pub fn editable<T: JsonSchema, P: JsonSchema>(&self, what: &str) -> [Endpoint; 3] {
        [
            self.get(&format!("Show {what}")).returns::<T>(),
            self.put(&format!("Replace {what}")).takes::<P>().done(),
            self.patch(&format!("Change parts of {what}")).takes::<P>().done(),
        ]
    }

    fn endpoint(&self, method: Method, summary: &str) -> Endpoint {
        let is_in_project =
            matches!(Permission::of(&Method::GET, &self.0), Permission::Objects(_) | Permission::Activity);
        let (path, summary, query) =
            (self.0.clone(), summary.to_owned(), Vec::from_iter(is_in_project.then_some(PROJECT)));
        Endpoint { method, path, summary, query, body: None, takes_bytes: false, outcomes: Vec::new() }
    }
}

impl Endpoint {
    /// It reads these parameters.
    pub fn query(mut self, parameters: &[Parameter]) -> Self {
        self.query.extend(parameters);
        self
    }

    /// Its body is a `T`.
    pub fn takes<T: JsonSchema>(self) -> Self {
        Self { body: Some(SchemaGenerator::subschema_for::<T>), ..self }
    }

    /// Its body may be a file.
    pub fn takes_bytes(self) -> Self {
        Self { takes_bytes: true, ..self }
    }

    /// It may respond with a `T`.
    pub fn returns<T: JsonSchema>(self) -> Self {
        self.or(Outcome::Value(SchemaGenerator::subschema_for::<T>))
    }

    /// It responds with paths, or with recursion with a `T` for each.
    pub fn lists<T: JsonSchema>(self) -> Self {
        self.query(&[RECURSION]).or(Outcome::Value(|generator| {
            json_schema!({"type": "array", "items": {"anyOf": [{"type": "string"}, generator.subschema_for::<T>()]}})
        }))
    }

    /// It may respond that it is done.
    pub fn done(self) -> Self {
        self.returns::<InlineObject>()
    }

    /// It may respond with the path of a new object.
    pub fn created(self) -> Self {
        self.or(Outcome::Created)
    }

    /// It may respond with an operation.
    pub fn operation(self) -> Self {
        self.or(Outcome::Operation)
    }

    /// It may respond without an envelope, in this media type.
    pub fn media(self, media_type: &'static str) -> Self {
        self.or(Outcome::Media(media_type))
    }

    /// It opens a websocket.
    pub fn websocket(self) -> Self {
        self.or(Outcome::Websocket)
    }

    /// It switches to another protocol.
    pub fn upgrade(self) -> Self {
        self.or(Outcome::Upgrade)
    }

    fn or(mut self, outcome: Outcome) -> Self {
        self.outcomes.push(outcome);
        self
    }

    /// Adds it to the `paths` of a document.
    pub fn describe(&self, paths: &mut Value, requests: &mut SchemaGenerator, responses: &mut SchemaGenerator) {
        let error = json!({"$ref": "#/components/responses/Error"});
        let mut described = json!({
            "summary": self.summary,
            "tags": Vec::from_iter(self.path.split('/').nth(2)),
            "parameters": self.parameters(),
            "responses": {"4XX": error, "5XX": error},
        });
        if let Some(schema) = self.body {
            described["requestBody"] = json!({"required": true, "content": {JSON: {"schema": schema(requests)}}});
        }
        if self.takes_bytes {
            described["requestBody"]["content"][BYTES] = json!({"schema": {"type": "string", "format": "binary"}});
        }
        for outcome in &self.outcomes {
            outcome.describe(&mut described["responses"], responses);
        }
        paths[&self.path][self.method.as_str().to_lowercase()] = described;
    }

    fn parameters(&self) -> Vec<Value> {
        let names = self.path.split('/').filter_map(|segment| segment.strip_prefix('{')?.strip_suffix('}'));
        let of_path =
            names.map(|name| json!({"name": name, "in": "path", "required": true, "schema": {"type": "string"}}));
        let of_query = self.query.iter().map(|(name, kind, meaning)| json!({"name": name, "in": "query", "description": meaning, "schema": {"type": kind}}));
        of_path.chain(of_query).collect()
    }
}

impl Outcome {
    fn describe(self, responses: &mut Value, generator: &mut SchemaGenerator) {
        let (status, meaning, content) = match self {
            Self::Value(schema) => ("200", "Done", Some((JSON, envelope("sync", &schema(generator))))),
            Self::Media(media_type) => ("200", "Done", Some((media_type, json!({})))),
            Self::Created => ("201", "Created", Some((JSON, envelope("sync", &generator.subschema_for::<()>())))),
            Self::Operation => {
                ("202", "Begun", Some((JSON, envelope("async", &generator.subschema_for::<Operation>()))))
            }
            Self::Websocket => ("101", "The websocket is open", None),
            Self::Upgrade => ("101", "The protocol is switched", None),
        };
        responses[status]["description"] = json!(meaning);
        if let Some((media_type, content)) = content {
            responses[status]["content"][media_type] = content;
        }
        if matches!(self, Self::Created | Self::Operation) {
            responses[status]["headers"] = json!({"Location": {"required": true, "schema": {"type": "string"}}});
        }
    }
}

/// The response of every refusal and failure.
pub fn error() -> Value {
    let content = envelope("error", &json_schema!({"type": ["object", "null"]}));
    json!({"description": "Refused or failed; 412 when If-Match is not the object's ETag", "content": {JSON: content}})
}

fn envelope(kind: &str, metadata: &Schema) -> Value {
    let (text, number) = (json!({"type": "string"}), json!({"type": "integer"}));
    json!({"schema": {
        "type": "object",
        "required": ["type", "status", "status_code", "operation", "error_code", "error", "metadata"],
        "properties": {
            "type": {"const": kind},
            "status": text,
            "status_code": number,
            "operation": text,
            "error_code": number,
            "error": text,
            "metadata": metadata,
        },
    }})
}
