/** Runs the programs of lifetime-program.mjs, each as a process of its own, on the compiled package. */
import { spawn } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { checkNodeConfig, Node } from '../../src/entry/node.ts'
import { titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'

const PROGRAM = fileURLToPath(new URL('lifetime-program.mjs', import.meta.url))
/** Whoever goes on is still there then; whoever is to end is there no more, on the slowest machine. */
const [SOON_MS, LATE_MS] = [50, 20_000]

function run(host: string, name: string, milliseconds: number, path: string): Promise<string> {
  const child = spawn(process.execPath, [PROGRAM, host, name, String(milliseconds), path], {
    stdio: ['ignore', 'ignore', 'pipe'],
  })
  let said = ''
  child.stderr.setEncoding('utf8').on('data', text => {
    said += text
  })
  return new Promise(resolve =>
    child.on('close', code => resolve(code === 3 ? 'goes on' : code === 0 ? 'ends' : `fails: ${said}`)),
  )
}

/** @param goesOn - by program, whether it keeps its process running */
export function describeLifetimes(goesOn: Record<string, boolean>): void {
  const directory = mkdtempSync(join(tmpdir(), 'putnext-lifetime-'))
  const path = join(directory, 'ipc')
  let node: Node
  beforeAll(async () => {
    node = await Node.start(checkNodeConfig({ version: 1, name: 'n1', control: false, ipc: { path } }))
  })
  afterAll(async () => {
    await node.close()
    rmSync(directory, { recursive: true })
  })

  describe.each(['kernel', 'node', 'kernelHost', 'ipc'])('on %s', host => {
    for (const [name, isHeld] of Object.entries(goesOn))
      it.skipIf(host === 'kernel' && name.includes('below'))(
        titleWithSkipReason(
          `${name}: ${isHeld ? 'goes on' : 'ends'}`,
          host === 'kernel' && name.includes('below') ? 'needs our stack' : '',
        ),
        async () => {
          expect(await run(host, name, isHeld ? SOON_MS : LATE_MS, path)).toBe(isHeld ? 'goes on' : 'ends')
        },
      )
  })
}
