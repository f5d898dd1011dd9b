// One user signs up and writes in one browser, and reads in another. run.sh sets the environment.
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { chromium, type Page } from 'playwright-core'
import { env, serve } from '../src/serve.js'

const output = (program: string, ...args: string[]) => execFileSync(program, args, { encoding: 'utf8' }).trim()
const click = (page: Page, name: string) => page.getByRole('button', { name }).click()

await serve(Number(env('SITE_PORT')))
const browser = await chromium.launch({ executablePath: output('which', 'chromium') })

async function enter(button: string) {
  const page = await browser.newPage()
  page.on('pageerror', assert.ifError)
  await page.goto(`http://localhost:${env('SITE_PORT')}`)
  await page.getByLabel('Email').fill('writer@example.com')
  await page.getByLabel('Password').fill('correct horse')
  await click(page, button)
  return page
}

const first = await enter('Sign up')
await first.getByText('Open the link').waitFor()
await first.goto(output('psql', '-XAt', env('DATABASE_URL'), '-c', 'SELECT link FROM datapunk.auth_mail'))
const second = await enter('Sign in')
await second.getByText('writer@example.com').waitFor()

const body = '<b>Buy tea</b>'
await first.getByLabel('Note').fill(body)
await first.getByLabel('File').setInputFiles({ name: 'list.txt', mimeType: 'text/plain', buffer: Buffer.from('Assam') })
await click(first, 'Add')
await second.getByText(body).waitFor()
const [download] = await Promise.all([second.waitForEvent('download'), click(second, 'list.txt')])
assert.equal(readFileSync(await download.path(), 'utf8'), 'Assam')
await click(second, 'Delete')
await first.getByText(body).waitFor({ state: 'detached' })
await click(first, 'Sign out')
await first.getByLabel('Email').waitFor()

await browser.close()
console.log('ok in Chromium: a new user wrote a note with a file, and it arrived in a second browser')
process.exit()
