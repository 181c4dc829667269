"""The identity of a node follows from its name, so that nodes know each other before they start. For tests only."""

import base64
import hashlib

# The curve of Ed25519 (RFC 8032, section 5.1).
PRIME = 2**255 - 19
D = -121665 * pow(121666, -1, PRIME)
BASE = (15112221349535400772501151409588531511454012693041857206046113283949847762202, 4 * pow(5, -1, PRIME) % PRIME)
BASE58 = "123456789ABCDEFGHJKLMNPQRSTUVWXYZabcdefghijkmnopqrstuvwxyz"


def _add(left: tuple[int, int], right: tuple[int, int]) -> tuple[int, int]:
    (x1, y1), (x2, y2) = left, right
    product = D * x1 * x2 * y1 * y2
    x = (x1 * y2 + x2 * y1) * pow(1 + product, -1, PRIME)
    y = (y1 * y2 + x1 * x2) * pow(1 - product, -1, PRIME)
    return x % PRIME, y % PRIME


def _seed(name: str) -> bytes:
    return hashlib.sha256(f"danso node {name}".encode()).digest()


def _public_key(name: str) -> bytes:
    scalar = int.from_bytes(hashlib.sha512(_seed(name)).digest()[:32], "little") & (2**254 - 8) | 2**254
    point = (0, 1)
    for digit in f"{scalar:b}":
        point = _add(point, point)
        if digit == "1":
            point = _add(point, BASE)
    return (point[1] | point[0] % 2 << 255).to_bytes(32, "little")


def private_key(name: str) -> str:
    """libp2p's protobuf message of an Ed25519 key pair, in Base64."""
    return base64.b64encode(bytes.fromhex("08011240") + _seed(name) + _public_key(name)).decode()


def peer_id(name: str) -> str:
    """The identity multihash of the public key's protobuf message, in Base58. Its leading zero byte is a `1`."""
    number, digits = int.from_bytes(bytes.fromhex("2408011220") + _public_key(name), "big"), ""
    while number:
        number, digit = divmod(number, 58)
        digits = BASE58[digit] + digits
    return "1" + digits
