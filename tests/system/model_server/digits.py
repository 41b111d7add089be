"""A model server of KServe that reads handwritten digits. It knows nothing of rpcnet."""
import os

import kserve
from sklearn import datasets, svm

IMAGES, LABELS = datasets.load_digits(return_X_y=True)
CLASSIFIER = svm.SVC(gamma=0.001).fit(IMAGES[:900], LABELS[:900])


class Digits(kserve.Model):
    async def predict(self, payload, headers=None, response_headers=None):
        labels = CLASSIFIER.predict(payload.inputs[0].as_numpy()).tolist()
        outputs = [kserve.InferOutput("label", [len(labels)], "INT64", labels), kserve.InferOutput("pid", [1], "INT64", [os.getpid()])]
        return kserve.InferResponse(payload.id, self.name, outputs)


if __name__ == "__main__":
    model = Digits("digits")
    model.ready = True
    kserve.ModelServer().start([model])
