"""The packages and the model of examples/embeddings, for its test and its benchmark."""
import os
import random
import sys

from nodes import check, run
from python_site import ROOT, other_packages, use_package

EXAMPLE = ROOT / "examples/embeddings/embed.py"
ROUNDING = 1e-5
WORDS = "the a cat train river market quickly opens closes under bright old city music doctor reads garden storm answer window".split()


def use_model(work):
    """Lets this process and its children import the example without a network. Its first run downloads the model by name.
    Returns the directory of the packages."""
    packages = other_packages(ROOT / "tests/harness/embedding_packages.txt")
    use_package(work)
    sys.path.insert(0, str(packages))
    os.environ["PYTHONPATH"] += f":{packages}:{EXAMPLE.parent}"
    os.environ.update(HF_HOME=str(ROOT / "build/huggingface"), HF_HUB_DISABLE_XET="1", TOKENIZERS_PARALLELISM="false", OPENBLAS_NUM_THREADS="1")
    if not any(ROOT.glob("build/huggingface/hub/*/snapshots/*/onnx/model.onnx")):
        run(sys.executable, "-Bc", "import embed", timeout=900)
    os.environ["HF_HUB_OFFLINE"] = "1"
    return packages


def sentences(count, seed):
    rng = random.Random(seed)
    return [" ".join(rng.choices(WORDS, k=rng.randint(6, 14))) for _ in range(count)]


def local_embeddings(texts):
    import numpy
    import onnxruntime
    from huggingface_hub import hf_hub_download
    from tokenizers import Tokenizer

    words, weights = (hf_hub_download("Xenova/all-MiniLM-L6-v2", name) for name in ("tokenizer.json", "onnx/model.onnx"))
    tokenizer, model = Tokenizer.from_file(words), onnxruntime.InferenceSession(weights)
    tokenizer.no_padding()
    for text in texts:
        one = tokenizer.encode(text)
        mean = model.run(None, {"input_ids": [one.ids], "attention_mask": [one.attention_mask], "token_type_ids": [one.type_ids]})[0][0].mean(axis=0)
        yield text, (mean / numpy.linalg.norm(mean)).tolist()


def difference(got, wanted):
    most = max(abs(a - b) for a, b in zip(got, wanted, strict=True))
    check(most < ROUNDING, f"a result differs by {most}")
    return most
