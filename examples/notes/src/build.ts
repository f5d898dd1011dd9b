// Writes the page into a folder, with the URL and the public key that datapunk app init has printed.
import assert from 'node:assert/strict'
import { build, type BuildOptions } from 'esbuild'

export const env = (name: string) => process.env[name] ?? assert.fail(`${name} is not set`)

export const options = (outdir: string): BuildOptions => ({
  entryPoints: ['index.html', 'src/page.ts'], entryNames: '[name]', loader: { '.html': 'copy' }, bundle: true, format: 'esm', outdir,
  define: Object.fromEntries(['SUPABASE_URL', 'SUPABASE_ANON_KEY'].map(name => [name, JSON.stringify(env(name))])),
})

if (process.argv[1].endsWith('build.ts')) await build({ ...options(process.argv[2] ?? 'dist'), minify: true })
