// Steps that the tests of tables and of users share.
import assert from "node:assert/strict";
import type { Locator } from "playwright-core";
import type { User } from "./harness";

export const markup = `<img src=x onerror="f('\\')">.A`;

type Fields = Record<string, string | string[] | boolean>;

/** Fills in inputs of any kind. */
export async function fill(within: Locator, fields: Fields) {
  for (const [label, given] of Object.entries(fields)) {
    if (typeof given === "boolean") {
      await within.getByRole("checkbox", { name: label }).setChecked(given);
      continue;
    }
    const input = within.getByLabel(label, { exact: true });
    const isSelect = await input.evaluate((element) => element.tagName === "SELECT");
    for (const value of [given].flat()) await (isSelect ? input.selectOption(value) : input.fill(value));
  }
}

export function steps(user: User) {
  const { page } = user;
  const dialog = page.getByRole("dialog");
  const card = (name: string) => page.locator(".card").filter({ has: page.getByRole("heading", { name, exact: true }) });
  const save = async (fields: Fields = {}) => {
    await fill(dialog, fields);
    await dialog.locator("[type=submit]").click();
    await page.waitForFunction(() => !document.querySelector("dialog, [popover]") || document.querySelector("form [role=alert]"));
    assert.deepEqual(await page.locator("form [role=alert]").allTextContents(), []);
  };
  /** Presses a button, perhaps in the row of a card, and saves its form. */
  const change = async (name: string, fields: Fields = {}, [title, hasText]: string[] = []) => {
    await (title ? card(title).getByRole("row").filter({ hasText }) : page).getByRole("button", { name, exact: true }).first().click();
    await save(fields);
  };
  /** Also checks the view on a narrow screen. */
  const inspect = async (name: string) => {
    await user.inspect(name);
    await page.setViewportSize({ width: 375, height: 700 });
    assert.equal(await page.evaluate(() => document.documentElement.scrollWidth), 375, name);
    if (process.env.SCREENSHOTS) await page.screenshot({ path: `${process.env.SCREENSHOTS}/${name}-narrow.png`, fullPage: true });
    await page.setViewportSize({ width: 1360, height: 820 });
  };
  const openTable = async (name: string) => {
    await user.visit("Tables");
    await page.getByRole("link", { name, exact: true }).click();
    await page.getByRole("button", { name: "Structure" }).waitFor();
  };
  return { dialog, card, save, change, inspect, openTable };
}
