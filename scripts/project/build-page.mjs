// Makes dist/page from src/page: one script with its libraries and their licences, one style sheet, and the document.
// The script ends in .mjs, so that the steps that rewrite the compiled .js files leave it alone.

import { copyFileSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { build } from 'rolldown'

const root = fileURLToPath(new URL('../../', import.meta.url))
const [source, folder] = [`${root}src/page`, `${root}dist/page`]
const LIBRARIES = ['preact', '@preact/signals', '@preact/signals-core']

/** @param {string} name */
const licenceOf = name => `/*! ${name}\n${readFileSync(`${root}node_modules/${name}/LICENSE`, 'utf8')}*/\n`

mkdirSync(folder, { recursive: true })
await build({
  input: `${source}/main.tsx`,
  tsconfig: `${source}/tsconfig.json`,
  output: { file: `${folder}/page.mjs`, postBanner: LIBRARIES.map(licenceOf).join('') },
})
// The sheets of the parts come after those of the whole page.
const sheets = readdirSync(source, { recursive: true, encoding: 'utf8' })
  .filter(name => name.endsWith('.css'))
  .sort((a, b) => Number(a.includes('/')) - Number(b.includes('/')) || (a < b ? -1 : 1))
writeFileSync(`${folder}/page.css`, sheets.map(name => readFileSync(`${source}/${name}`, 'utf8')).join('\n'))
for (const name of ['index.html', 'icon.svg']) copyFileSync(`${source}/${name}`, `${folder}/${name}`)
