//! What a path names, by Rust's rules: a module's own items and imports, then its globs, then the
//! prelude and other crates.

use std::cell::RefCell;
use std::collections::{HashMap, HashSet};

use proc_macro2::Span;
use syn::ext::IdentExt;
use syn::{Error, File, Ident, Item, Path, Result, UseTree, Visibility};

use super::{attributes, known, refuse};

/// An index into `Paths::modules`.
pub type ModuleId = usize;
pub const TOP: ModuleId = 0;

/// The names that one path may lead through.
const STEPS_MAX: usize = 500;
/// A glob may need the names of other globs. Each round settles one more level of that.
const GLOB_ROUNDS_MAX: usize = 16;

#[derive(Clone)]
pub enum Target<'a> {
    Module(ModuleId),
    Item(ModuleId, &'a Item),
    /// In another crate. One name alone: a crate, or a name of the prelude.
    Foreign(Vec<String>),
    /// In the user's crate, but not in this file.
    Elsewhere(Vec<String>),
}

impl PartialEq for Target<'_> {
    fn eq(&self, other: &Self) -> bool {
        match (self, other) {
            (Target::Module(a), Target::Module(b)) => a == b,
            (Target::Item(_, a), Target::Item(_, b)) => std::ptr::eq(*a, *b),
            (Target::Foreign(a), Target::Foreign(b)) => {
                a == b || known::find(a).is_some_and(|first| known::find(b) == Some(first))
            }
            (Target::Elsewhere(a), Target::Elsewhere(b)) => a == b,
            _ => false,
        }
    }
}

/// Rust keeps the names of types and modules apart from those of constants.
#[derive(Clone, Copy, PartialEq)]
pub enum Space {
    Types,
    Values,
}

/// A path as it is written.
#[derive(Clone)]
struct Route {
    /// It begins with `::`.
    absolute: bool,
    names: Vec<String>,
}

enum Meaning<'a> {
    Declared(Space, Target<'a>),
    Imported(Route),
}

struct Binding<'a> {
    meaning: Meaning<'a>,
    ident: &'a Ident,
    /// Globs take it only within this module.
    visible_in: ModuleId,
}

struct Glob<'a> {
    route: Route,
    visible_in: ModuleId,
    /// None: not yet resolved.
    target: Option<Target<'a>>,
    assumes_root: bool,
}

pub struct Module<'a> {
    pub items: &'a [Item],
    /// From the top of the file.
    pub path: Vec<String>,
    /// It, or a module around it, has a `#[cfg]`.
    pub conditional: bool,
    parent: Option<ModuleId>,
    names: HashMap<String, Vec<Binding<'a>>>,
    globs: Vec<Glob<'a>>,
}

pub struct Paths<'a> {
    /// Each comes after its parent.
    pub modules: Vec<Module<'a>>,
    /// The first path that was resolved by taking the file for the root of its crate.
    assumption: RefCell<Option<Error>>,
}

/// The state of resolving one path.
struct Search {
    place: Span,
    /// The imports that are being followed. An import never sees itself.
    open: Vec<(ModuleId, String)>,
    steps: usize,
    assumes_root: bool,
}

impl Search {
    fn new(place: Span) -> Self {
        Search { place, open: Vec::new(), steps: 0, assumes_root: false }
    }
}

fn name(ident: &Ident) -> String {
    ident.unraw().to_string()
}

fn joined(path: &[String], more: &[String]) -> Vec<String> {
    [path, more].concat()
}

impl<'a> Paths<'a> {
    pub fn new(file: &'a File) -> Self {
        let mut paths = Paths { modules: Vec::new(), assumption: RefCell::new(None) };
        paths.add_module(&file.items, Vec::new(), None, false);
        for _ in 0..GLOB_ROUNDS_MAX {
            if !paths.resolve_globs() {
                break;
            }
        }
        paths
    }

    // ---- collecting names ----

    fn add_module(&mut self, items: &'a [Item], path: Vec<String>, parent: Option<ModuleId>, cfg: bool) -> ModuleId {
        let id = self.modules.len();
        self.modules.push(Module { items, path, conditional: cfg, parent, names: HashMap::new(), globs: Vec::new() });
        items.iter().for_each(|item| self.add_item(id, item));
        id
    }

    fn add_item(&mut self, id: ModuleId, item: &'a Item) {
        let here = Target::Item(id, item);
        let (ident, vis, space, target) = match item {
            Item::Struct(i) => (&i.ident, &i.vis, Space::Types, here),
            Item::Enum(i) => (&i.ident, &i.vis, Space::Types, here),
            Item::Type(i) => (&i.ident, &i.vis, Space::Types, here),
            Item::Union(i) => (&i.ident, &i.vis, Space::Types, here),
            Item::Trait(i) => (&i.ident, &i.vis, Space::Types, here),
            Item::Const(i) => (&i.ident, &i.vis, Space::Values, here),
            Item::ExternCrate(i) => {
                let ident = i.rename.as_ref().map_or(&i.ident, |(_, rename)| rename);
                (ident, &i.vis, Space::Types, Target::Foreign(vec![name(&i.ident)]))
            }
            Item::Mod(i) => {
                let path = joined(&self.modules[id].path, &[name(&i.ident)]);
                let cfg = self.modules[id].conditional || attributes::has(&i.attrs, "cfg");
                let target = match &i.content {
                    Some((_, items)) => Target::Module(self.add_module(items, path, Some(id), cfg)),
                    None => Target::Elsewhere(path),
                };
                (&i.ident, &i.vis, Space::Types, target)
            }
            Item::Use(i) => {
                let route = Route { absolute: i.leading_colon.is_some(), names: Vec::new() };
                return self.add_imports(id, &i.tree, route, self.visible_in(id, &i.vis));
            }
            _ => return,
        };
        self.bind(id, ident, self.visible_in(id, vis), Meaning::Declared(space, target));
    }

    fn add_imports(&mut self, id: ModuleId, tree: &'a UseTree, mut route: Route, visible_in: ModuleId) {
        let (last, ident) = match tree {
            UseTree::Path(path) => {
                route.names.push(name(&path.ident));
                if let UseTree::Group(group) = &*path.tree {
                    // `self` in a group has the name of the module before it.
                    if group.items.iter().any(|item| matches!(item, UseTree::Name(n) if n.ident == "self")) {
                        self.bind(id, &path.ident, visible_in, Meaning::Imported(route.clone()));
                    }
                }
                return self.add_imports(id, &path.tree, route, visible_in);
            }
            UseTree::Group(group) => {
                return group.items.iter().for_each(|item| self.add_imports(id, item, route.clone(), visible_in));
            }
            UseTree::Glob(_) => {
                let glob = Glob { route, visible_in, target: None, assumes_root: false };
                return self.modules[id].globs.extend((!glob.route.names.is_empty()).then_some(glob));
            }
            UseTree::Name(only) => (&only.ident, &only.ident),
            UseTree::Rename(renamed) => (&renamed.ident, &renamed.rename),
        };
        // A macro that is named after its crate, as uuid::uuid is, does not hide the crate.
        if route.names != [name(ident)] || last != ident {
            route.names.push(name(last));
            self.bind(id, ident, visible_in, Meaning::Imported(route));
        }
    }

    fn bind(&mut self, id: ModuleId, ident: &'a Ident, visible_in: ModuleId, meaning: Meaning<'a>) {
        self.modules[id].names.entry(name(ident)).or_default().push(Binding { meaning, ident, visible_in });
    }

    fn visible_in(&self, id: ModuleId, vis: &Visibility) -> ModuleId {
        match vis {
            Visibility::Inherited => id,
            Visibility::Restricted(only) if only.path.is_ident("self") => id,
            Visibility::Restricted(only) if only.path.is_ident("super") => self.modules[id].parent.unwrap_or(TOP),
            _ => TOP,
        }
    }

    /// Returns whether a glob has changed its target.
    fn resolve_globs(&mut self) -> bool {
        let mut changed = false;
        for id in 0..self.modules.len() {
            for idx in 0..self.modules[id].globs.len() {
                let (before, mut search) = (self.modules[id].globs[idx].target.take(), Search::new(Span::call_site()));
                let target = self.follow(id, &self.modules[id].globs[idx].route, Space::Types, &mut search).ok();
                changed |= target != before;
                let glob = &mut self.modules[id].globs[idx];
                (glob.target, glob.assumes_root) = (target, search.assumes_root);
            }
        }
        changed
    }

    // ---- resolving ----

    /// Resolves a path that is written in a module.
    pub fn resolve(&self, id: ModuleId, path: &Path, space: Space) -> Result<Target<'a>> {
        let names = path.segments.iter().map(|segment| name(&segment.ident)).collect();
        let mut search = Search::new(path.segments[0].ident.span());
        let target = self.follow(id, &Route { absolute: path.leading_colon.is_some(), names }, space, &mut search)?;
        if search.assumes_root && !matches!(target, Target::Elsewhere(_)) {
            let why = "this name is reached through crate::, which is taken to be the top of this file. If that is \
                       right, write self:: or super:: instead. If not, copy the type that is meant into this file";
            self.assumption.borrow_mut().get_or_insert_with(|| Error::new_spanned(path, why));
        }
        Ok(target)
    }

    /// Returns a warning if a path since the last call has relied on a guess.
    pub fn take_assumption(&self) -> Option<Error> {
        self.assumption.take()
    }

    fn follow(&self, id: ModuleId, route: &Route, space: Space, search: &mut Search) -> Result<Target<'a>> {
        let mut at = Target::Module(id);
        for (i, word) in route.names.iter().enumerate() {
            let (space, word_alone) = (if i + 1 == route.names.len() { space } else { Space::Types }, [word.clone()]);
            at = match (at, &**word) {
                _ if i == 0 && route.absolute => Target::Foreign(word_alone.into()),
                (at, "self") => at,
                (_, "crate") => {
                    search.assumes_root = true;
                    Target::Module(TOP)
                }
                (Target::Module(inner), "super") => {
                    self.modules[inner].parent.map_or(Target::Elsewhere(word_alone.into()), Target::Module)
                }
                (Target::Module(inner), _) => match self.find(inner, word, space, search)? {
                    Some(found) => found,
                    None if i == 0 => Target::Foreign(word_alone.into()),
                    None => return Ok(Target::Elsewhere(route.names.clone())),
                },
                (Target::Foreign(path), _) => Target::Foreign(joined(&path, &word_alone)),
                (Target::Elsewhere(path), _) => Target::Elsewhere(joined(&path, &word_alone)),
                (Target::Item(..), _) => return Ok(Target::Elsewhere(route.names.clone())),
            };
        }
        Ok(at)
    }

    fn is_within(&self, id: ModuleId, outer: ModuleId) -> bool {
        std::iter::successors(Some(id), |&id| self.modules[id].parent).any(|id| id == outer)
    }

    /// Finds a name in a module, or through its globs.
    fn find(&self, id: ModuleId, word: &str, space: Space, search: &mut Search) -> Result<Option<Target<'a>>> {
        let (mut found, mut seen, mut next) = (Vec::new(), HashSet::from([id]), vec![(id, id, false)]);
        while let Some((inner, importer, assumes_root)) = next.pop() {
            let is_visible = |visible_in| self.is_within(importer, visible_in) && self.is_within(id, visible_in);
            if let Some((target, binding)) = self.find_own(inner, word, space, search)? {
                search.assumes_root |= assumes_root;
                found.extend(is_visible(binding.visible_in).then_some(target));
                continue;
            }
            for glob in self.modules[inner].globs.iter().filter(|glob| is_visible(glob.visible_in)) {
                match &glob.target {
                    Some(Target::Module(other)) if seen.insert(*other) => {
                        next.push((*other, inner, assumes_root || glob.assumes_root));
                    }
                    Some(Target::Foreign(path)) if space == Space::Types => {
                        let path = joined(path, &[word.into()]);
                        found.extend(known::exists(&path).then_some(Target::Foreign(path)));
                    }
                    _ => {}
                }
            }
        }
        found.dedup();
        if let [first, second, ..] = &found[..] {
            let (first, second) = (self.describe(first), self.describe(second));
            let why = format!("{word} can be {first} or {second}, because globs bring both: import one by its name");
            return refuse(search.place, why);
        }
        Ok(found.pop())
    }

    /// Finds a name among the items of a module, or else among its imports.
    fn find_own(
        &self,
        id: ModuleId,
        word: &str,
        space: Space,
        search: &mut Search,
    ) -> Result<Option<(Target<'a>, &Binding<'a>)>> {
        let Some(bindings) = self.modules[id].names.get(word) else { return Ok(None) };
        let mut found: Vec<_> = bindings
            .iter()
            .filter_map(|binding| match &binding.meaning {
                Meaning::Declared(own, target) if *own == space => Some((target.clone(), binding)),
                _ => None,
            })
            .collect();
        if found.is_empty() && !search.open.contains(&(id, word.into())) {
            search.open.push((id, word.into()));
            for binding in bindings {
                let Meaning::Imported(route) = &binding.meaning else { continue };
                search.steps += 1;
                if search.steps > STEPS_MAX {
                    return refuse(binding.ident, "this name leads through too many imports: write its full path");
                }
                found.push((self.follow(id, route, space, search)?, binding));
            }
            search.open.pop();
        }
        found.dedup_by(|a, b| a.0 == b.0);
        match &found[..] {
            [(Target::Item(_, Item::Const(first)), _), _, ..] => attributes::Serde::of(&first.attrs).map(drop)?,
            [] | [_] => return Ok(found.pop()),
            _ => {}
        }
        let why = "the module has this name already. If #[cfg] chooses one of the two, the bytes would depend on how \
                   the Rust program is compiled: keep one";
        refuse(found[1].1.ident, why)
    }

    /// The path of a target, for messages.
    pub fn describe(&self, target: &Target) -> String {
        match target {
            Target::Module(id) => self.modules[*id].path.join("::"),
            Target::Item(id, _) => {
                let own = self.modules[*id].names.iter().find(|(_, bindings)| {
                    bindings.iter().any(|binding| matches!(&binding.meaning, Meaning::Declared(_, t) if t == target))
                });
                joined(&self.modules[*id].path, own.map_or(&[], |(word, _)| std::slice::from_ref(word))).join("::")
            }
            Target::Foreign(path) | Target::Elsewhere(path) => path.join("::"),
        }
    }

    /// The paths from the top of the file to the types that have this name.
    pub fn namesakes(&self, word: &str) -> Vec<String> {
        let declares = |module: &&Module| {
            let is_type = |b: &Binding| matches!(b.meaning, Meaning::Declared(Space::Types, Target::Item(..)));
            module.names.get(word).is_some_and(|bindings| bindings.iter().any(is_type))
        };
        self.modules.iter().filter(declares).map(|module| joined(&module.path, &[word.into()]).join("::")).collect()
    }
}
