"""The worker of the cluster under test."""


def price(text):
    print(f"parsing {text}")
    return float(text)
