// Keeps out of the package the type declarations that no entry point leads to: nobody can import them, and with their maps they
// are a quarter of all files. npm heeds the list that this writes, dist/.npmignore. Usage: node scripts/project/types-reached.mjs

import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { posix } from 'node:path'
import { fileURLToPath } from 'node:url'
import { isMain } from './source-text.mjs'

const IMPORTED = /(?:\bfrom|\bimport|\bimport\()\s*['"](\.[^'"]+)\.[jt]s['"]/g

/**
 * The declarations that users of the package may need, from those of its entry points on.
 * @param {readonly string[]} entries as `dist/index.d.ts`
 * @param {(path: string) => string} read
 * @returns {Set<string>}
 */
export function typesReached(entries, read) {
  const reached = new Set(entries)
  // A set also gives what it gets while it is gone through.
  for (const path of reached)
    for (const [, to] of read(path).matchAll(IMPORTED))
      reached.add(posix.join(posix.dirname(path), `${to}.d.ts`))
  return reached
}

/**
 * @param {{ exports: Record<string, unknown> }} manifest
 * @returns {string[]}
 */
export const typeEntries = manifest =>
  Object.values(manifest.exports).flatMap(entry =>
    typeof entry === 'object' && entry !== null && 'types' in entry
      ? [posix.normalize(String(entry.types))]
      : [],
  )

if (isMain(import.meta.url)) {
  const root = fileURLToPath(new URL('../../', import.meta.url))
  const read = (/** @type {string} */ path) => readFileSync(`${root}${path}`, 'utf8')
  const reached = typesReached(typeEntries(JSON.parse(read('package.json'))), read)
  // One list for each folder: npm tries every rule on every file below it, which takes a minute with one long list.
  const leaveOut = (/** @type {string} */ folder) => {
    const entries = readdirSync(`${root}${folder}`, { withFileTypes: true })
    for (const entry of entries) if (entry.isDirectory()) leaveOut(`${folder}/${entry.name}`)
    const others = entries.filter(({ name }) => name.endsWith('.d.ts') && !reached.has(`${folder}/${name}`))
    writeFileSync(
      `${root}${folder}/.npmignore`,
      others.map(({ name }) => `/${name}\n/${name}.map\n`).join(''),
    )
  }
  leaveOut('dist')
}
