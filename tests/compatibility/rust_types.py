"""Writes the types of rustdoc's JSON as Rust, with the paths that a program outside the library would use."""

# The crates that the tests can name, by the module that offers their items.
CRATES = {
    "axum": "axum",
    "axum_core": "axum::response",
    "bytes": "bytes",
    "futures_core": "futures_util::future",
    "http": "axum::http",
    "rusqlite": "rusqlite",
    "rustls": "rustls",
    "schemars": "schemars",
    "serde": "serde",
    "serde_core": "serde",
    "serde_json": "serde_json",
    "tokio_tungstenite": "tokio_tungstenite",
}
PRELUDE = set("Box Clone Copy Default Eq From Into Option Ord PartialEq PartialOrd Send String Sync Vec".split())
# The modules below the first level that are part of a public path.
PUBLIC_MODULES = {"atomic", "broadcast", "fd", "mpsc", "oneshot", "watch"}


class Unnameable(Exception):
    """No program can write this type."""


def foreign_path(path: list[str]) -> str:
    """The public path of another crate's item. rustdoc has only the path of its definition."""
    crate, *modules, name = path
    if crate in ("alloc", "core") and (name in PRELUDE or modules == ["result"]):
        return name
    if crate in ("alloc", "core", "std", "tokio"):
        inner = [module for module in modules[1:] if module in PUBLIC_MODULES]
        errors = ["error"] if crate == "tokio" and modules[-1] == "error" else []
        return "::".join(["tokio" if crate == "tokio" else "std", modules[0], *inner, *errors, name])
    if name == "DeserializeOwned":
        return "serde::de::DeserializeOwned"
    if crate not in CRATES:
        raise Unnameable
    return f"{CRATES[crate]}::{name}"


class Writer:
    """Writes the types of one crate's document. `this` stands for `Self`."""

    def __init__(self, document: dict, offered: dict[tuple[str, ...], str], this: str = "Self") -> None:
        self.document, self.offered, self.this = document, offered, this

    def path(self, path: dict) -> str:
        defined = self.document["paths"].get(str(path["id"]))
        if defined is None:
            raise Unnameable
        return (self.offered.get(tuple(defined["path"])) or foreign_path(defined["path"])) + self.args(path["args"])

    def args(self, args: dict | None) -> str:
        if not args:
            return ""
        if call := args.get("parenthesized"):
            return f"({', '.join(map(self.type, call['inputs']))}){self.output(call['output'])}"
        angle = args["angle_bracketed"]
        all = [
            it.get("lifetime") or (self.type(it["type"]) if "type" in it else it["const"]["expr"])
            for it in angle["args"]
        ]
        for constraint in angle["constraints"]:
            binding = constraint["binding"]
            text = (
                f" = {self.type(binding['equality']['type'])}"
                if "equality" in binding
                else f": {self.bounds(binding['constraint'])}"
            )
            all.append(constraint["name"] + text)
        return f"<{', '.join(all)}>" if all else ""

    def output(self, output: dict | None) -> str:
        return f" -> {self.type(output)}" if output else ""

    def binder(self, parameters: list[dict]) -> str:
        return f"for<{', '.join(it['name'] for it in parameters)}> " if parameters else ""

    def bounds(self, bounds: list[dict]) -> str:
        return " + ".join(map(self.bound, bounds))

    def bound(self, bound: dict) -> str:
        if "use" in bound:
            return f"use<{', '.join(next(iter(it.values())) for it in bound['use'])}>"
        if trait := bound.get("trait_bound"):
            return (
                self.binder(trait["generic_params"]) + "?" * (trait["modifier"] == "maybe") + self.path(trait["trait"])
            )
        return bound["outlives"]

    def type(self, type: dict) -> str:
        [(form, it)] = type.items()
        match form:
            case "resolved_path":
                return self.path(it)
            case "generic":
                return self.this if it == "Self" else it
            case "primitive":
                return "!" if it == "never" else it
            case "tuple":
                return f"({''.join(self.type(part) + ',' for part in it)})"
            case "slice":
                return f"[{self.type(it)}]"
            case "array" if it["len"].isdigit():
                return f"[{self.type(it['type'])}; {it['len']}]"
            case "borrowed_ref":
                inner = self.type(it["type"])
                has_sum = {"dyn_trait", "impl_trait"} & it["type"].keys() and " + " in inner
                lifetime = f"{it['lifetime']} " if it["lifetime"] else ""
                return f"&{lifetime}{'mut ' * it['is_mutable']}{f'({inner})' if has_sum else inner}"
            case "dyn_trait":
                traits = [self.binder(part["generic_params"]) + self.path(part["trait"]) for part in it["traits"]]
                return "dyn " + " + ".join(traits + [it["lifetime"]] * bool(it["lifetime"]))
            case "impl_trait":
                return f"impl {self.bounds(it)}"
            case "function_pointer":
                inputs = ", ".join(self.type(input) for _, input in it["sig"]["inputs"])
                return f"{self.binder(it['generic_params'])}fn({inputs}){self.output(it['sig']['output'])}"
            case "qualified_path" if it["trait"] and it["trait"]["path"]:
                return f"<{self.type(it['self_type'])} as {self.path(it['trait'])}>::{it['name']}"
            case "qualified_path":
                return f"{self.type(it['self_type'])}::{it['name']}"
        raise Unnameable

    def generics(self, *all: dict) -> tuple[str, str]:
        """The parameters in their brackets, and the `where` clause."""
        lifetimes, types, clauses = [], [], []
        for parameter in (parameter for generics in all for parameter in generics["params"]):
            [(form, it)] = parameter["kind"].items()
            if form == "lifetime":
                lifetimes.append(parameter["name"] + (f": {' + '.join(it['outlives'])}" if it["outlives"] else ""))
            elif form == "const":
                types.append(f"const {parameter['name']}: {self.type(it['type'])}")
            elif not it["is_synthetic"]:
                types.append(parameter["name"] + (f": {self.bounds(it['bounds'])}" if it["bounds"] else ""))
        for predicate in (predicate for generics in all for predicate in generics["where_predicates"]):
            if it := predicate.get("bound_predicate"):
                clauses.append(
                    f"{self.binder(it['generic_params'])}{self.type(it['type'])}: {self.bounds(it['bounds'])}"
                )
        parameters = ", ".join(lifetimes + types)
        return f"<{parameters}>" if parameters else "", f" where {', '.join(clauses)}" if clauses else ""
