import type { Row } from "../api";
import { badge, time } from "../components/cells";
import { DialogButtons, openDialog } from "../components/dialog";
import { Report } from "../components/report";

const limit = 1000;

/** The body is shown as its source, and the link as text: opening it would sign this browser in as the recipient. */
function showMail({ subject, link, code, body }: Row<"subject" | "link" | "code" | "body">) {
  const parts = Object.entries({ Link: link, Code: code, HTML: body }).filter(([, text]) => text);
  openDialog(
    subject,
    <div class="stack">
      {parts.map(([label, text]) => (
        <div key={label} class="field">
          {label}
          <pre>{text}</pre>
        </div>
      ))}
      <DialogButtons />
    </div>,
  );
}

export function Inbox() {
  return (
    <Report
      title="Mail"
      about={`The latest ${limit.toLocaleString("en")} mails of sign-in. Without a mail server they stay here, and can be read.`}
      sql={`SELECT * FROM pg_datapunk.auth_mail ORDER BY id DESC LIMIT ${limit}`}
      every={10}
      empty="No mail has been sent."
      columns={{
        created: ["Time", time],
        recipient: "To",
        template: "Kind",
        subject: "Subject",
        state: ["State", badge],
        error: "Error",
        link: null,
        code: null,
        body: null,
      }}
      actions={(mail) =>
        mail.state === "inbox" && (
          <button type="button" onClick={() => showMail(mail)}>
            Read
          </button>
        )
      }
    />
  );
}
