// An OpenID provider at which ann, of the group Sales, is always signed in. Usage: node provider.cjs PORT REDIRECT_URL
const [port, redirect] = process.argv.slice(2);

import(require.resolve("oidc-provider")).then(({ default: Provider }) => {
  const provider = new Provider(`http://127.0.0.1:${port}`, {
    clients: [
      { client_id: "console", client_secret: "hidden", redirect_uris: [redirect] },
      { client_id: "public", token_endpoint_auth_method: "none", redirect_uris: [redirect] },
      { client_id: "ann", client_secret: "hidden", grant_types: ["client_credentials"], response_types: [] },
    ],
    pkce: { required: () => true },
    claims: { openid: ["sub", "groups"], email: ["email", "email_verified"] },
    findAccount: (_, sub) => ({ accountId: sub, claims: () => ({ sub, groups: ["Sales"], email: "ann@example.com", email_verified: true }) }),
    features: {
      devInteractions: { enabled: false },
      clientCredentials: { enabled: true },
      resourceIndicators: { getResourceServerInfo: () => ({ scope: "", accessTokenFormat: "jwt" }) },
    },
    formats: {
      customizers: {
        jwt(_context, _token, { payload }) {
          if (payload.aud === "urn:expired") Object.assign(payload, { aud: "urn:db", exp: payload.iat - 60 });
        },
      },
    },
  });
  provider.use(async (context, next) => {
    if (!context.path.startsWith("/interaction/")) return next();
    const { params } = await provider.interactionDetails(context.req, context.res);
    const grant = new provider.Grant({ accountId: "ann", clientId: params.client_id });
    grant.addOIDCScope("openid email");
    const result = { login: { accountId: "ann" }, consent: { grantId: await grant.save() } };
    context.redirect(await provider.interactionResult(context.req, context.res, result));
  });
  provider.listen(port, "127.0.0.1");
});
