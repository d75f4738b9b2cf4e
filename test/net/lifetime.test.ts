/** A program on a stack ends when it would on the sockets of Node: each is a process of its own, on the compiled package. */
import { spawn } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { checkNodeConfig, Node } from '../../src/node.ts'

const PROGRAM = fileURLToPath(new URL('lifetime-program.mjs', import.meta.url))
/** Whoever goes on is still there then; whoever is to end is there no more, on the slowest machine. */
const [SOON_MS, LATE_MS] = [50, 20_000]

const goesOn: Record<string, boolean> = {
  'nothing but a stack': false,
  'a server that listens': true,
  'a server that listens, with unref()': false,
  'a connection that has come and gone': false,
  'a connection that is open, with unref() at both ends': false,
  'a write that is under way, with unref() at both ends': false,
  'a datagram socket that is bound': true,
  'a datagram socket that is bound, with unref()': false,
  'a server of remote calls, below the sockets': true,
  'a listener below the sockets': true,
}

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

function run(host: string, name: string, milliseconds: number): Promise<string> {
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

describe.each(['kernel', 'node', 'kernelHost', 'ipc'])('on %s', host => {
  for (const [name, isHeld] of Object.entries(goesOn))
    it.skipIf(host === 'kernel' && name.includes('below'))(
      `${name}: ${isHeld ? 'goes on' : 'ends'}`,
      async () => {
        expect(await run(host, name, isHeld ? SOON_MS : LATE_MS)).toBe(isHeld ? 'goes on' : 'ends')
      },
    )
})
