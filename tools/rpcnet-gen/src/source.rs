//! From the bytes of a file to Rust's tokens: encodings, line ends, and a limit on nesting.

use std::collections::HashSet;
use std::fs::File;
use std::io::Read;
use std::path::Path;

use proc_macro2::{Delimiter, LineColumn, TokenStream, TokenTree};

const FILE_BYTES_MAX: u64 = 16 << 20;
/// syn recurses for each level of syntax, and a level can be one token, such as `&`. So this limits
/// the tokens that may be open at one time.
const OPEN_TOKENS_MAX: usize = 4096;
/// What a pair of brackets counts: it takes several levels of the parser.
const BRACKET_TOKENS: usize = 4;
/// Enough for OPEN_TOKENS_MAX. Only the pages that are touched cost memory.
pub const STACK_BYTES: usize = 256 << 20;
/// Of a line, before and after the place of a message.
const SHOWN_CHARS: usize = 120;

/// The bytes 0x80 to 0x9f in Windows-1252. Its other bytes are those of Latin-1.
const WINDOWS_1252: &str = "€\u{81}‚ƒ„…†‡ˆ‰Š‹Œ\u{8d}Ž\u{8f}\u{90}‘’“”•–—˜™š›œ\u{9d}žŸ";

const QUOTES: [char; 5] = ['“', '”', '„', '«', '»'];
const WRONG_QUOTES: &str = "this line has typographic quotes: write \" instead";

/// An error or a warning, and its place.
pub struct Note {
    start: LineColumn,
    end: LineColumn,
    text: String,
}

impl Note {
    fn at(start: LineColumn, text: impl Into<String>) -> Note {
        Note { start, end: start, text: text.into() }
    }
}

impl From<syn::Error> for Note {
    fn from(error: syn::Error) -> Note {
        Note { start: error.span().start(), end: error.span().end(), text: error.to_string() }
    }
}

pub struct Source {
    name: String,
    /// Each line ends with a line feed alone.
    text: String,
    /// The characters that were not UTF-8, and are taken for Windows-1252.
    guessed: HashSet<LineColumn>,
}

/// Returns the bytes of a code unit, and whether the highest comes first. A file without a byte order
/// mark shows them by the zeros around its first character, which is ASCII.
fn code_unit(bytes: &[u8]) -> (usize, bool) {
    match bytes {
        [0xff, 0xfe, 0, 0, ..] | [1..=0x7f, 0, 0, 0, ..] => (4, false),
        [0, 0, 0xfe, 0xff, ..] | [0, 0, 0, 1..=0x7f, ..] => (4, true),
        [0xff, 0xfe, ..] | [1..=0x7f, 0, ..] => (2, false),
        [0xfe, 0xff, ..] | [0, 1..=0x7f, ..] => (2, true),
        _ => (1, false),
    }
}

/// Returns each character, and whether it is a guess.
fn decode(bytes: &[u8]) -> Result<Vec<(char, bool)>, String> {
    let (width, big_endian) = code_unit(bytes);
    if width == 1 {
        let guess = |&byte: &u8| (WINDOWS_1252.chars().nth(usize::from(byte) - 0x80).unwrap_or(byte.into()), true);
        let chunks = bytes.utf8_chunks();
        return Ok(chunks
            .flat_map(|chunk| chunk.valid().chars().map(|c| (c, false)).chain(chunk.invalid().iter().map(guess)))
            .collect());
    }
    let push = |unit: u32, &byte: &u8| (unit << 8) | u32::from(byte);
    let units = bytes.chunks(width).map(|b| if big_endian { b.iter().fold(0, push) } else { b.iter().rfold(0, push) });
    let chars: Option<Vec<char>> = match width {
        _ if bytes.len() % width != 0 => None,
        2 => char::decode_utf16(units.map(|unit| unit as u16)).map(Result::ok).collect(),
        _ => units.map(char::from_u32).collect(),
    };
    let broken = || format!("the file begins as UTF-{}, but does not go on so: save it as UTF-8", 8 * width);
    Ok(chars.ok_or_else(broken)?.into_iter().map(|c| (c, false)).collect())
}

/// Leaves out a byte order mark, DOS's mark of the end, and the carriage returns of line ends.
fn plain_lines(mut chars: Vec<(char, bool)>) -> Vec<(char, bool)> {
    chars.drain(..chars.iter().take_while(|(c, _)| *c == '\u{feff}').count());
    if chars.last().is_some_and(|(c, _)| *c == '\u{1a}') {
        chars.pop();
    }
    let mut plain: Vec<(char, bool)> = Vec::new();
    for next in chars {
        while next.0 == '\n' && plain.last().is_some_and(|(c, _)| *c == '\r') {
            plain.pop();
        }
        plain.push(next);
    }
    // To Rust, a carriage return alone ends no line. It does in a file that has hardly another line end.
    let count = |wanted: char| plain.iter().filter(|(c, _)| *c == wanted).count();
    if count('\r') > count('\n') {
        plain.iter_mut().filter(|(c, _)| *c == '\r').for_each(|(c, _)| *c = '\n');
    }
    plain
}

/// Why the lexer has stopped at a character.
fn not_a_token(c: Option<char>, line: &str) -> String {
    let Some(c) = c else { return "a bracket is not closed here".into() };
    let code = format!("U+{:04X}", u32::from(c));
    match c {
        _ if QUOTES.contains(&c) => WRONG_QUOTES.into(),
        '‘' | '’' | '‚' | '´' => format!("{c} is a typographic quote: write ' instead"),
        '‐'..='―' | '−' => format!("{c} ({code}) is a typographic dash: write - instead"),
        '\u{1b}' => "this is a terminal's colour code: copy the file without colours".into(),
        '`' => "` is not Rust: if the file was copied from Markdown, remove the lines with ```".into(),
        '/' if line.contains('\r') => "this comment has a carriage return without a line feed: remove it".into(),
        '(' | '[' | '{' | '"' | '\'' | '/' | 'r' | 'b' | 'c' => {
            "a bracket, a string or a comment is not closed here, or a string has a wrong escape".into()
        }
        ')' | ']' | '}' => format!("this {c} has no partner: a bracket before it is not closed, or it is one too many"),
        _ if is_invisible(c) => format!("the invisible character {code} is not Rust: remove it"),
        _ => format!("the character {c} ({code}) is not Rust: write it in ASCII, or remove it"),
    }
}

fn is_invisible(c: char) -> bool {
    c.is_control()
        || matches!(c, '\u{ad}' | '\u{200b}'..='\u{200f}' | '\u{2028}'..='\u{202e}' | '\u{2060}'..='\u{2069}' | '\u{feff}')
}

/// An upper bound of the tokens that the parser has open, within one pair of brackets.
#[derive(Default)]
struct Run {
    tokens: usize,
    /// After `<` or `|`, a comma may be one of a list that is still open.
    angles: usize,
    has_bar: bool,
    /// The last token, if it was punctuation or ended with a brace.
    last: Option<char>,
}

impl Run {
    fn add(&mut self, token: &TokenTree) {
        let mark = match token {
            TokenTree::Punct(punct) => Some(punct.as_char()),
            TokenTree::Group(group) if group.delimiter() == Delimiter::Brace => Some('}'),
            _ => None,
        };
        let can_begin_item = matches!(token, TokenTree::Ident(word) if word != "else" && word != "as" && word != "in");
        if self.last == Some('}') && (can_begin_item || mark == Some('#')) {
            *self = Run::default();
        }
        match mark {
            Some(';') => *self = Run::default(),
            Some(',') if self.angles == 0 && !self.has_bar => self.tokens = 0,
            Some('#') => {}
            // Attributes, which include comments, are a flat list.
            Some('!') if self.last == Some('#') => return,
            None if self.last == Some('#') => {}
            _ => self.tokens += 1,
        }
        match mark {
            Some('<') => self.angles += 1,
            Some('>') if self.last != Some('-') => self.angles = self.angles.saturating_sub(1),
            Some('|') => self.has_bar = true,
            _ => {}
        }
        self.last = mark;
    }
}

impl Source {
    pub fn read(path: &Path) -> Result<Source, String> {
        let mut bytes = Vec::new();
        File::open(path)
            .and_then(|file| file.take(FILE_BYTES_MAX + 1).read_to_end(&mut bytes))
            .map_err(|e| e.to_string())?;
        if bytes.len() as u64 > FILE_BYTES_MAX {
            return Err("the file has more than 16 MiB, which no definition needs".into());
        }
        let mut source = Source { name: path.display().to_string(), text: String::new(), guessed: HashSet::new() };
        let mut at = LineColumn { line: 1, column: 0 };
        for (c, is_guess) in plain_lines(decode(&bytes)?) {
            source.text.push(c);
            source.guessed.extend(is_guess.then_some(at));
            (at.line, at.column) = if c == '\n' { (at.line + 1, 0) } else { (at.line, at.column + 1) };
        }
        if source.text.trim().is_empty() {
            return Err("the file is empty".into());
        }
        if source.text.starts_with("#!/") {
            source.text.replace_range(..3, "// ");
        }
        Ok(source)
    }

    fn line(&self, number: usize) -> &str {
        self.text.split('\n').nth(number - 1).unwrap_or_default()
    }

    /// Returns tokens that are safe to parse on a stack of STACK_BYTES.
    pub fn tokens(&self, warnings: &mut Vec<Note>) -> Result<TokenStream, Note> {
        warnings.extend(self.hidden_line());
        let tokens: TokenStream = self.text.parse().map_err(|e: proc_macro2::LexError| {
            let (at, line) = (e.span().start(), self.line(e.span().start().line));
            self.half_quoted().unwrap_or_else(|| Note::at(at, not_a_token(line.chars().nth(at.column), line)))
        })?;
        self.check(tokens.clone(), 0, warnings)?;
        Ok(tokens)
    }

    /// Finds a string that a typographic quote should have closed. The lexer stops at a later string.
    fn half_quoted(&self) -> Option<Note> {
        self.text.split('\n').zip(1..).find_map(|(text, line)| {
            let code =
                text.split("//").next().filter(|code| code.matches('"').count() == 1 && code.contains(QUOTES))?;
            let column = code.chars().position(|c| c == '"' || QUOTES.contains(&c))?;
            Some(Note::at(LineColumn { line, column }, WRONG_QUOTES))
        })
    }

    /// Finds text that an editor shows on a line of its own, and that is part of a comment to Rust.
    fn hidden_line(&self) -> Option<Note> {
        self.text.split('\n').zip(1..).find_map(|(text, line)| {
            let start = text.find("//")?;
            let (at, c) = text[start..].match_indices(['\r', '\u{2028}', '\u{2029}']).next()?;
            let is_comment = |piece: &str| piece.trim().is_empty() || piece.trim().starts_with("//");
            let place = LineColumn { line, column: text[..start + at].chars().count() };
            let why = "this line end is no line feed, so to Rust the comment goes on: the text after it is not read";
            (!text[start + at..].split(c).all(is_comment)).then(|| Note::at(place, why))
        })
    }

    /// open: the tokens that are open outside of these.
    fn check(&self, tokens: TokenStream, open: usize, warnings: &mut Vec<Note>) -> Result<(), Note> {
        let mut run = Run::default();
        for token in tokens {
            run.add(&token);
            if open + run.tokens > OPEN_TOKENS_MAX {
                let why = "this is nested too deep, or is too long for one type or expression: split it";
                return Err(Note::at(token.span().start(), why));
            }
            match &token {
                TokenTree::Group(group) => self.check(group.stream(), open + run.tokens + BRACKET_TOKENS, warnings)?,
                TokenTree::Punct(_) => {}
                _ => self.check_spelling(&token, warnings)?,
            }
        }
        Ok(())
    }

    /// Names and strings go to the wire, so a guess is good enough only for comments.
    fn check_spelling(&self, token: &TokenTree, warnings: &mut Vec<Note>) -> Result<(), Note> {
        let (text, start) = (token.to_string(), token.span().start());
        if text.is_ascii() || token.span().source_text().is_some_and(|written| written.starts_with('/')) {
            return Ok(());
        }
        let mut places = (start.column..).take(text.chars().count()).map(|column| LineColumn { column, ..start });
        if let Some(place) = places.find(|place| self.guessed.contains(place)) {
            return Err(Note::at(place, "this character is not UTF-8, and not in a comment: save the file as UTF-8"));
        }
        if matches!(token, TokenTree::Ident(_)) && text.contains(|c| ('\u{300}'..='\u{36f}').contains(&c)) {
            let why = "this name has an accent as a character of its own. Rust joins it to its letter, so the name \
                       differs from C's in JSON: type the letter again";
            warnings.push(Note::at(start, why));
        }
        Ok(())
    }

    /// Shows a note as compilers do: its place, the reason, the line, and a mark below the place.
    pub fn show(&self, level: &str, note: &Note) -> String {
        let (start, end) = (note.start, note.end);
        let printable = |c: char| match c {
            '\t' => ' ',
            _ if is_invisible(c) => char::REPLACEMENT_CHARACTER,
            _ => c,
        };
        let (skipped, before) = (start.column.saturating_sub(SHOWN_CHARS), start.column.min(SHOWN_CHARS));
        let line: String =
            self.line(start.line).chars().skip(skipped).take(before + SHOWN_CHARS).map(printable).collect();
        let rest = line.chars().count().saturating_sub(before);
        let marked = if end.line == start.line { end.column.saturating_sub(start.column).min(rest) } else { rest };
        let mark = " ".repeat(before) + &"^".repeat(marked.max(1));
        let text: String = note.text.chars().take(8 * SHOWN_CHARS).map(printable).collect();
        format!("{}:{}:{}: {level}: {text}\n  {line}\n  {mark}", self.name, start.line, start.column + 1)
    }
}
