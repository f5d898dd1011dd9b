const encode = (text: string) => new TextEncoder().encode(text);
const base64 = (data: ArrayBuffer) => btoa(String.fromCharCode(...new Uint8Array(data)));

/**
 * Returns the SCRAM-SHA-256 verifier of a password (RFC 5802), as psql's \password sends it, so that no log sees the password.
 * A password beyond ASCII is returned unchanged: it needs SASLprep, which the server has. So is any where the browser offers no Web Crypto.
 */
export async function verifier(password: string): Promise<string> {
  const { subtle } = crypto;
  if (!subtle || !/^[ -~]+$/.test(password)) return password;
  const [hash, iterations, salt] = ["SHA-256", 4096, crypto.getRandomValues(new Uint8Array(16))];
  const secret = await subtle.importKey("raw", encode(password), "PBKDF2", false, ["deriveKey"]);
  const salted = await subtle.deriveKey({ name: "PBKDF2", hash, salt, iterations }, secret, { name: "HMAC", hash, length: 256 }, false, [
    "sign",
  ]);
  const stored = await subtle.digest(hash, await subtle.sign("HMAC", salted, encode("Client Key")));
  return `SCRAM-SHA-256$${iterations}:${base64(salt.buffer)}$${base64(stored)}:${base64(await subtle.sign("HMAC", salted, encode("Server Key")))}`;
}
