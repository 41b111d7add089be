"""Remembers the files that have passed a slow check, so that the check runs only on what has changed."""
import hashlib
import json
import os
import tempfile
from collections import defaultdict
from functools import cache
from pathlib import Path


class Passed:
    """A pass holds as long as the setting and the content of each file that the check has read stay the same. A
    failure is never remembered.

    folder: where the records are kept. setting: all else that decides the result, such as the tool's version."""

    def __init__(self, tree, folder, *setting):
        self.root, self.folder, self.setting = tree.root, Path(folder), setting
        self.folder.mkdir(parents=True, exist_ok=True)
        # A new file may hide another of its name from the search for a header.
        self.namesakes = defaultdict(list)
        for path in tree.paths:
            self.namesakes[os.path.basename(path)].append(path)
        self.state = cache(self._state)

    def _state(self, path):
        file = Path(self.root, path)
        return [hashlib.sha256(file.read_bytes()).hexdigest() if file.is_file() else None, self.namesakes.get(file.name)]

    def _file(self, path):
        return self.folder / hashlib.sha256(path.encode()).hexdigest()

    def record(self, inputs, options=()):
        """Describes the inputs as they are now. Call it before the check, so that an edit during the check counts as a change."""
        described = json.dumps([self.root, self.setting, options, [self.state(name) for name in inputs]])
        return {"inputs": inputs, "digest": hashlib.sha256(described.encode()).hexdigest()}

    def holds(self, path, options=()):
        """Whether the file has passed with these options, and none of its inputs has changed since."""
        try:
            kept = json.loads(self._file(path).read_text(encoding="utf-8"))
        except (OSError, ValueError):
            return False
        return kept == self.record(kept["inputs"], options)

    def keep(self, path, record):
        with tempfile.NamedTemporaryFile("w", dir=self.folder, delete=False, encoding="utf-8") as f:
            json.dump(record, f)
        os.replace(f.name, self._file(path))
