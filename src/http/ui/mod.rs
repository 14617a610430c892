//! Serves the web page: who is let in, and the way from its requests to the API.
//!
//! These routes stand beside the API and not behind its middleware, because a session must open the page and nothing else.
//! What a page reads or does is sent through the API's router, with all of its checks.

mod backend;
mod events;
pub mod links;
mod protection;
pub mod sessions;
mod terminal;
mod visitor;

use std::sync::Arc;
use std::time::Duration;

use axum::body::{Body, to_bytes};
use axum::extract::{Request, State};
use axum::http::header::{ACCEPT, CONTENT_TYPE, SET_COOKIE};
use axum::http::request::Parts;
use axum::http::{Method, StatusCode};
use axum::response::{Html, IntoResponse as _, Redirect, Response};
use axum::routing::any;
use axum::{Json, Router};
use percent_encoding::percent_decode_str;

use crate::server::frontend::Frontend;
use backend::RouterBackend;
use seedbed_api::ApiError;
use seedbed_service::access::scope::AccessScope;
use seedbed_status::DisplayTime;
use seedbed_ui::links::{EVENTS, HOME, SIGN_IN, SIGN_OUT, TERMINAL_SOCKET, TERMINAL_START};
use seedbed_ui::{self as ui, Fields, Page, Visit};
use visitor::Visitor;

const FORM_BYTES_MAX: usize = 16 << 10;
const FORM_TIME_MAX: Duration = Duration::from_secs(10);

#[derive(Clone)]
struct Site {
    frontend: Arc<Frontend>,
    api: Router,
}

impl Site {
    fn backend(&self, visitor: &Visitor) -> RouterBackend {
        RouterBackend {
            server: Arc::clone(&self.frontend.server),
            api: self.api.clone(),
            caller: visitor.caller.clone(),
        }
    }
}

/// The API with the page beside it.
pub fn beside(frontend: &Arc<Frontend>, api: Router) -> Router {
    let site = Site { frontend: Arc::clone(frontend), api: api.clone() };
    let pages: Router = Router::new()
        .route(HOME, any(serve))
        .route("/ui/", any(serve))
        .route("/ui/{*path}", any(serve))
        .with_state(site);
    api.merge(pages)
}

async fn serve(State(site): State<Site>, request: Request) -> Response {
    let (head, body) = request.into_parts();
    let response = match respond(&site, &head, body).await {
        Ok(response) => response,
        Err(error) if wants_json(&head) => error.into_response(),
        Err(error) => (status_of(&error), Html(ui::signed_out(&error.message))).into_response(),
    };
    protection::protected(response)
}

async fn respond(site: &Site, head: &Parts, body: Body) -> Result<Response, ApiError> {
    protection::check(head)?;
    let (frontend, path, is_post) = (&site.frontend, head.uri.path(), head.method == Method::POST);
    if let Some((media_type, content)) = path.strip_prefix("/ui/").and_then(ui::asset) {
        return Ok(([(CONTENT_TYPE, media_type)], content).into_response());
    }
    if path == SIGN_IN && is_post {
        frontend.server.strangers.count()?;
        let fields = form(body).await?;
        return Ok(home_with(visitor::sign_in(frontend, fields.text("secret"))?));
    }
    if path == SIGN_IN {
        return Ok(Html(ui::sign_in(query(head).text("secret"))).into_response());
    }
    let visitor = Visitor::of(frontend, head)?;
    if path == SIGN_OUT && is_post {
        return Ok(home_with(visitor.sign_out(frontend)));
    }
    if path == EVENTS {
        return Ok(events::stream(Arc::clone(frontend), visitor));
    }
    let fields = if is_post { form(body).await? } else { query(head) };
    if path == TERMINAL_SOCKET {
        return terminal::socket(head, &fields, site.backend(&visitor)).await;
    }
    let visit = visit_of(site, &visitor, path, fields);
    if path == TERMINAL_START && is_post {
        let backend = site.backend(&visitor);
        return terminal::start(Arc::clone(frontend), &visit, (visitor, backend)).await;
    }
    Ok(if is_post { act(head, &visit).await } else { show(head, &visit).await })
}

async fn show(head: &Parts, visit: &Visit) -> Response {
    match ui::page(visit).await {
        Ok(page) => rendered(head, visit, StatusCode::OK, page),
        Err(error) => rendered(head, visit, status_of(&error), ui::failure(&error)),
    }
}

async fn act(head: &Parts, visit: &Visit) -> Response {
    match ui::act(visit).await {
        Ok(next) => Redirect::to(&next).into_response(),
        Err(error) => rendered(head, visit, status_of(&error), ui::failure(&error).still()),
    }
}

fn rendered(head: &Parts, visit: &Visit, status: StatusCode, page: Page) -> Response {
    match wants_json(head) {
        true => (status, Json(page.json(visit))).into_response(),
        false => (status, Html(page.html(visit))).into_response(),
    }
}

fn visit_of(site: &Site, visitor: &Visitor, path: &str, fields: Fields) -> Visit {
    let (replica, scope) = (&site.frontend.server.replica, visitor.caller.scope().clone());
    let below = path.strip_prefix("/ui/").unwrap_or_default();
    Visit {
        visitor: visitor.caller.audit(),
        has_session: visitor.has_session(),
        here: replica.node().name.clone(),
        version: events::version(replica),
        outdated: replica.outdated().map(|outdated| backend::outdated_for(&scope, outdated)),
        projects: match scope {
            AccessScope::Everything => None,
            AccessScope::Projects(projects) => Some(projects),
            AccessScope::Metrics | AccessScope::ProjectMetrics(_) => Some(Default::default()),
        },
        display_time: DisplayTime::utc(replica.now()),
        path: percent_decode_str(below).decode_utf8_lossy().into_owned(),
        fields,
        backend: Box::new(site.backend(visitor)),
    }
}

fn home_with(cookie: String) -> Response {
    ([(SET_COOKIE, cookie)], Redirect::to(HOME)).into_response()
}

fn query(head: &Parts) -> Fields {
    Fields::read(head.uri.query().unwrap_or_default().as_bytes())
}

async fn form(body: Body) -> Result<Fields, ApiError> {
    match tokio::time::timeout(FORM_TIME_MAX, to_bytes(body, FORM_BYTES_MAX)).await {
        Ok(Ok(bytes)) => Ok(Fields::read(&bytes)),
        Ok(Err(_)) | Err(_) => Err(ApiError::bad_request("the form is too large, or did not arrive in time")),
    }
}

fn wants_json(head: &Parts) -> bool {
    let accepts = head.headers.get(ACCEPT).is_some_and(|types| types.as_bytes().starts_with(b"application/json"));
    accepts || query(head).text("format") == "json"
}

fn status_of(error: &ApiError) -> StatusCode {
    StatusCode::from_u16(error.status).unwrap_or(StatusCode::INTERNAL_SERVER_ERROR)
}
