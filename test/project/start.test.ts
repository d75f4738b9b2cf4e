/** Which code a command loads. `scripts/measure/time-start` prints the figures of a node. */
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, it, onTestFinished } from 'vitest'
import { loadedCode } from '../../scripts/measure/lib/loaded-code.mjs'
import { missing, titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import { ROOT } from './tree.ts'

const reason = existsSync(join(ROOT, 'dist/index.js')) ? '' : 'dist is not built'
const LIMIT_MS = 60_000
const STACK = 'src/stack/inet/stack.ts'
/** Large parts that a node loads only if its file asks for them, and parts of labs. */
const UNUSED = [
  'node_modules/@peculiar/',
  'node_modules/acorn/',
  'src/distributed/store/raft/',
  'src/lab/file/',
  'src/lab/sim/',
  'src/stack/inet/filter/',
  'src/tools/bench/',
]

describe.skipIf(reason !== '')(
  titleWithSkipReason('the code that is loaded', reason),
  { timeout: LIMIT_MS },
  () => {
    it('has none of the large parts that a node with one link and echo does not use', async () => {
      const folder = mkdtempSync(join(tmpdir(), 'putnext-start-'))
      onTestFinished(() => rmSync(folder, { recursive: true }))
      const file = join(folder, 'n1.yaml')
      // A wire needs no root, and the same code as a TUN device.
      writeFileSync(
        file,
        'version: 1\nname: n1\nlinks: [{name: w0, driver: wire, wire: w}]\nservices: [echo]\n',
      )
      const { sources } = await loadedCode(['node', 'run', file])
      expect(sources).toContain(STACK)
      expect(sources.some(path => path.includes('node_modules/yaml/'))).toBe(true)
      expect(sources.filter(path => UNUSED.some(part => path.includes(part)))).toEqual([])
    })

    const noGuest = missing('namespaces', 'tun')
    it.skipIf(noGuest !== '')(
      titleWithSkipReason('has neither features nor YAML for exec', noGuest),
      async () => {
        // With a fault, the node starts even for a program that sends nothing.
        const { sources } = await loadedCode(['exec', '--impair', 'delay=1ms', '--', 'true'])
        expect(sources).toContain(STACK)
        expect(sources.filter(path => /entry\/features\.ts|node_modules\/yaml\//.test(path))).toEqual([])
      },
    )

    it('has neither a package nor the stack for the help', async () => {
      const { sources } = await loadedCode(['--help'])
      expect(sources).toContain('src/tools/cli/help.ts')
      expect(sources).not.toContain(STACK)
      expect(sources.filter(path => path.includes('node_modules/'))).toEqual([])
    })
  },
)
