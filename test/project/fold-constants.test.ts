import { execFileSync } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { expect, it } from 'vitest'

const SCRIPT = fileURLToPath(new URL('../../scripts/project/fold-constants.mjs', import.meta.url))

const FILES = {
  'values.js': `export const ONE = 1, MINUS = -ONE, BITS = (ONE << 3) | 2, TEXT = 'µ', HIDDEN = 5, TAKEN = 6`,
  'door.js': `export { BITS as MASK } from './values.js'`,
  'user.js': [
    `import { ONE, MINUS, TEXT, HIDDEN, TAKEN } from './values.js'`,
    `import { MASK } from './door.js'`,
    `f('§', a[ONE], a.ONE, { ONE }, 1-MINUS, MASK & 1, TEXT)`,
    `const g = HIDDEN => f(HIDDEN), h = ({ a: TAKEN }) => f(TAKEN)`,
  ].join('\n'),
}

it('the build writes numbers in place of their names, except where a name may mean something else', () => {
  const folder = mkdtempSync(join(tmpdir(), 'putnext-fold-'))
  try {
    for (const [name, text] of Object.entries(FILES)) writeFileSync(join(folder, name), text)
    execFileSync(process.execPath, [SCRIPT, folder])
    expect(readFileSync(join(folder, 'user.js'), 'utf8').split('\n').slice(2)).toEqual([
      `f('§', a[1  ], a.ONE, { ONE }, 1-(-1) , 10   & 1, TEXT)`,
      `const g = HIDDEN => f(HIDDEN), h = ({ a: TAKEN }) => f(TAKEN)`,
    ])
  } finally {
    rmSync(folder, { recursive: true })
  }
})
