//! Names in C.

use std::collections::{HashMap, HashSet};

/// Words of C and C++, and macros of the C library that have small letters.
const RESERVED: &str = "alignas alignof and and_eq asm assert auto bitand bitor bool break case catch char \
    class compl complex concept const const_cast consteval constexpr constinit continue decltype default \
    delete do double dynamic_cast else enum errno explicit export extern false float for friend goto if \
    inline int linux long mutable namespace new noexcept noreturn not not_eq nullptr offsetof operator or \
    or_eq private protected public register reinterpret_cast requires restrict return short signed size_t \
    sizeof st_atime st_ctime st_mtime static static_assert static_cast stderr stdin stdout struct switch \
    template this thread_local throw true try typedef typeid typename typeof union unix unsigned using \
    virtual void volatile wchar_t while xor xor_eq";

/// Functions of the C library that a service and its method could spell. The linker would take ours
/// in their place, without a word.
const C_LIBRARY: &str = "aio_cancel aio_read aio_write clock_getres clock_gettime clock_settime mq_close \
    mq_notify mq_open mq_receive mq_send sched_yield sem_close sem_destroy sem_init sem_open sem_post \
    sem_wait shm_open shm_unlink timer_create timer_delete timer_gettime timer_settime";

/// "HTTPRequest2" becomes "http_request2".
pub fn snake(name: &str) -> String {
    let letters: Vec<char> = name.chars().collect();
    let mut out = String::new();
    for (i, &c) in letters.iter().enumerate() {
        if c.is_uppercase() && i > 0 && letters[i - 1] != '_' {
            let ends_capitals = letters.get(i + 1).is_some_and(|next| next.is_lowercase());
            if !letters[i - 1].is_uppercase() || ends_capitals {
                out.push('_');
            }
        }
        out.extend(c.to_lowercase());
    }
    out
}

/// The names that are taken in one scope of C.
#[derive(Default)]
pub struct Scope {
    taken: HashSet<String>,
    /// What `take` has added, in its order.
    history: Vec<String>,
    /// For a name and its first form: the last number that it got.
    numbers: HashMap<(String, String), usize>,
}

impl Scope {
    pub fn with_c_library() -> Scope {
        Scope { taken: C_LIBRARY.split(' ').map(String::from).collect(), ..Scope::default() }
    }

    /// For `go_back`.
    pub fn mark(&self) -> usize {
        self.history.len()
    }

    /// Frees the names that were taken since the mark.
    pub fn go_back(&mut self, mark: usize) {
        for name in self.history.drain(mark..) {
            self.taken.remove(&name);
        }
        self.numbers.clear();
    }

    /// Returns `wanted`, or that with a number if it is taken. In each of `forms`, "*" stands for the
    /// name. All the forms have to be free, and are taken too.
    pub fn take(&mut self, wanted: &str, forms: &[&str]) -> String {
        let all = |name: &str| forms.iter().map(|form| form.replace('*', name)).collect::<Vec<_>>();
        let mut name = wanted.to_string();
        while all(&name).iter().any(|form| self.taken.contains(form)) {
            let number = self.numbers.entry((wanted.into(), forms[0].into())).or_insert(1);
            *number += 1;
            name = format!("{wanted}_{number}");
        }
        self.taken.extend(all(&name));
        self.history.extend(all(&name));
        name
    }

    pub fn field(&mut self, rust_name: &str) -> String {
        let name = snake(rust_name);
        let reserved = RESERVED.split(' ').any(|word| word == name) || name.ends_with("_t") && name.contains("int");
        self.take(&if reserved { name + "_" } else { name }, &["*"])
    }
}
