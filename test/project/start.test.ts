/** How much code a command loads. `scripts/measure/time-start` prints the figures of a node. */
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, it, onTestFinished } from 'vitest'
import { loadedCode } from '../../scripts/measure/lib/loaded-code.mjs'
import { missing, titled } from '../../src/stack/host/testing/requirements.ts'
import { ROOT } from './tree.ts'

const reason = existsSync(join(ROOT, 'dist/index.js')) ? '' : 'dist is not built'
const LIMIT_MS = 60_000
const STACK = 'src/stack/inet/stack.ts'

describe.skipIf(reason !== '')(titled('the code that is loaded', reason), { timeout: LIMIT_MS }, () => {
  it('is bounded for a node with one link and echo', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'putnext-start-'))
    onTestFinished(() => rmSync(folder, { recursive: true }))
    const file = join(folder, 'n1.yaml')
    // A wire needs no root, and the same code as a TUN device.
    writeFileSync(
      file,
      'version: 1\nname: n1\nlinks: [{name: w0, driver: wire, wire: w}]\nservices: [echo]\n',
    )
    const { files, bytes, sources } = await loadedCode(['node', 'run', file])
    expect(sources).toContain(STACK)
    expect(sources.some(path => path.includes('node_modules/yaml/'))).toBe(true)
    expect(bytes).toBeLessThan(1_830_000)
    expect(files).toBeLessThan(50)
  })

  const noGuest = missing('namespaces', 'tun')
  it.skipIf(noGuest !== '')(titled('has neither plug-ins nor YAML for exec', noGuest), async () => {
    // With a fault, the node starts even for a program that sends nothing.
    const { files, bytes, sources } = await loadedCode(['exec', '--impair', 'delay=1ms', '--', 'true'])
    expect(sources).toContain(STACK)
    expect(sources.filter(path => /entry\/plugins\.ts|node_modules\/yaml\//.test(path))).toEqual([])
    expect(bytes).toBeLessThan(1_700_000)
    expect(files).toBeLessThan(40)
  })

  it('has neither a package nor the stack for the help', async () => {
    const { sources } = await loadedCode(['--help'])
    expect(sources).toContain('src/tools/cli/help.ts')
    expect(sources).not.toContain(STACK)
    expect(sources.filter(path => path.includes('node_modules/'))).toEqual([])
  })
})
