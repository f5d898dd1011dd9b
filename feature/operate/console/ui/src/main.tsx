import { render } from "preact";
import { logIn } from "./api";
import { LoginPage } from "./pages/login";
import { Shell } from "./shell";
import { finishSignOn } from "./signon";
import { login, route, theme } from "./state";
import { useStore } from "./store";

/** Exchanges the token of a link, and removes it from the address bar. */
async function followLink() {
  const link = route.value.match(/^link=(\w+)/)?.[1];
  if (!link) return;
  history.replaceState(null, "", location.pathname);
  route.set("");
  await logIn({ link });
}

function Console() {
  const current = useStore(login);
  return current ? <Shell key={current.token} user={current.user} /> : <LoginPage />;
}

const applyTheme = () => document.documentElement.setAttribute("data-theme", theme.value);
theme.subscribe(applyTheme);
applyTheme();
route.subscribe(followLink);
await finishSignOn();
await followLink();
render(<Console />, document.getElementById("console") ?? document.body);
