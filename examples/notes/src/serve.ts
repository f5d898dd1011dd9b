// Serves the page, with the URL and the public key that datapunk app init has printed.
import assert from 'node:assert/strict'
import { context } from 'esbuild'

export const env = (name: string) => process.env[name] ?? assert.fail(`${name} is not set`)

export async function serve(port: number) {
  const define = Object.fromEntries(['SUPABASE_URL', 'SUPABASE_ANON_KEY'].map(name => [name, JSON.stringify(env(name))]))
  const bundle = await context({
    entryPoints: ['index.html', 'src/page.ts'], entryNames: '[name]', loader: { '.html': 'copy' }, bundle: true, format: 'esm', outdir: 'dist', write: false, define,
  })
  await bundle.serve({ host: 'localhost', port })
  return bundle
}

if (process.argv[1].endsWith('serve.ts')) {
  await serve(3000)
  console.log('http://localhost:3000')
}
