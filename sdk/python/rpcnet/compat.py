"""What the module typing lacks in Python 3.10. Type checkers bring their own typing_extensions, so the package does not depend on it."""

import sys
from typing import TYPE_CHECKING, Any

__all__ = ["Self", "Unpack"]

if sys.version_info >= (3, 11):
    from typing import Self, Unpack
elif TYPE_CHECKING:
    from typing_extensions import Self, Unpack
else:  # for typing.get_type_hints
    Self = Any

    class Unpack:
        def __class_getitem__(cls, _: object) -> object:
            return Any
