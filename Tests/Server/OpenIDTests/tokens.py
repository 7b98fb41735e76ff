"""Makes tokens with PyJWT, an implementation that shares no code with Quartet, and states each one's verdict.

    pip install 'pyjwt[crypto]' && python3 tokens.py > tokens.json
"""

import json

import jwt
from cryptography.hazmat.primitives.asymmetric import ec, rsa
from jwt.algorithms import ECAlgorithm, RSAAlgorithm

NOW = 1_800_000_000
CLAIMS = {"iss": "https://id.example.org/K", "aud": "quartet", "sub": "Ab1", "iat": NOW, "exp": NOW + 300, "amr": ["mfa"], "roles": ["Dispatcher"]}
KEYS = {name: ec.generate_private_key(ec.SECP256R1()) for name in ("ec", "stranger", "encryption", "tenant")}
KEYS |= {name: rsa.generate_private_key(65537, bits) for name, bits in (("rsa", 2048), ("pss", 2048), ("short", 1024))}


def public(name, **members):
    kind = RSAAlgorithm if isinstance(KEYS[name], rsa.RSAPrivateKey) else ECAlgorithm
    return {**kind.to_jwk(KEYS[name].public_key(), as_dict=True), "kid": name, **members}


def present(members):
    return {name: value for name, value in members.items() if value is not None}


def token(key="ec", algorithm="ES256", header=None, payload=None, **changes):
    payload = payload or json.dumps(present(CLAIMS | changes), separators=(",", ":")).encode()
    return jwt.api_jws.encode(payload, KEYS.get(key, key), algorithm, present({"kid": key} | (header or {})))


CASES = {
    "accepted": {
        "ES256": token(),
        "RS256": token("rsa", "RS256"),
        "no key id": token(header={"kid": None}),
        "an access token": token(header={"typ": "application/AT+JWT"}, azp="another client"),
        "a fresh sign-in": token(aud=["quartet"], azp="quartet", auth_time=NOW - 600),
        "a remembered sign-in": token(auth_time=NOW - 601),
        "single values": token(amr=3, roles="Dispatcher"),
        "a clock that is ahead": token(iat=NOW + 29.5, nbf=NOW + 30),
    },
    "issuer": {
        "another": token(iss="https://other.example.org"),
        "a slash": token(iss=CLAIMS["iss"] + "/"),
        "a Kelvin sign": token(iss="https://id.example.org/\u212a"),
        "none": token(iss=None),
    },
    "audience": {"another": token(aud="Quartet"), "none": token(aud=None), "shared": token(aud=["quartet", "other"], azp="quartet")},
    "algorithm": {
        "none": token(None, "none"),
        "HS256 with the public key": token(public("rsa")["n"], "HS256", {"kid": "rsa"}),
        "PS256": token("rsa", "PS256"),
        "RS512": token("rsa", "RS512"),
    },
    "unknownKey": {
        "a URL": token("stranger", header={"jku": "https://keys.invalid/"}),
        "too short": token("short", "RS256"),
        "for encryption": token("encryption"),
        "for another algorithm": token("pss", "RS256"),
        "for another tenant": token("tenant"),
        "for another issuer": token(iss="https://second.example.org"),
    },
    "signature": {
        "another key": token("stranger", header={"kid": "ec"}),
        "another type of key": token(header={"kid": "rsa"}),
        "an embedded key": token("stranger", header={"kid": None, "jwk": public("stranger")}),
        "typed as a session": token(header={"typ": "quartet-session+jwt"}),
    },
    "kind": {
        "logout by type": token(header={"typ": "logout+jwt"}),
        "logout by claim": token(events={}),
        "an extension": token(header={"crit": ["x"], "x": 1}),
    },
    "expired": {"now": token(exp=NOW), "older than a session": token(iat=NOW - 12 * 3600)},
    "early": {"iat": token(iat=NOW + 31), "nbf": token(nbf=NOW + 31)},
    "invalidClaim": {
        "no exp": token(exp=None), "no iat": token(iat=None), "a huge exp": token(exp=1e300), "nbf as text": token(nbf="0"),
        "no sub": token(sub=None), "a line break": token(sub="a\nb"), "a long sub": token(sub="a" * 256),
    },
    "strength": {"a password": token(amr=["pwd"]), "none": token(amr=None), "a longer word": token(amr="no mfa")},
    "unmapped": {"a role's name": token(roles=["dispatch"]), "none": token(roles=None), "an unknown role": token(roles="Typo")},
    "malformed": {"a repeated claim": token(payload=json.dumps(CLAIMS).replace("{", '{"sub":"x",').encode())},
    "tooLarge": {"padding": token(padding="a" * 12288)},
}
LISTED = [
    public("ec"), public("rsa", issuer="https://id.example.org/{tenantid}"), public("short"), public("pss", alg="PS256"),
    public("encryption", use="enc"), public("tenant", issuer="https://id.example.org/L"),
]
print(json.dumps({"now": NOW, "keys": LISTED, "cases": CASES}, indent=1))
