/**
 * An rpcbind on the kernel's UDP, on a machine with several addresses on two links: whichever a caller names answers, and is what it is told
 * of. Callers are C's (`rpcinfo`, libtirpc) and Python, in a namespace of their own.
 */
import { spawnSync } from 'node:child_process'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { missing, titleWithSkipReason } from '../../../src/stack/host/testing/requirements.ts'
import { Program } from '../tcp/program.ts'
import { programPath } from '../tcp/site.ts'

const SERVER = `pxcall-${process.pid}-s`
const CALLER = `pxcall-${process.pid}-c`
const PROGRAM = join(import.meta.dirname, 'kernel-rpcbind.mjs')
const ASK = join(import.meta.dirname, 'rpcbind-ask.py')

function ip(...args: readonly string[]): void {
  const { status, stderr } = spawnSync('ip', args, { encoding: 'utf8' })
  if (status !== 0) throw new Error(`ip ${args.join(' ')}: ${stderr}`)
}

/** What a program of the caller's prints. */
function call(...words: readonly string[]): string {
  const { stdout, stderr } = spawnSync('ip', ['netns', 'exec', CALLER, ...words], { encoding: 'utf8' })
  return `${stdout}${stderr}`
}

const lacking = (program: string): string => (programPath(program) === null ? `no ${program}` : '')
const reason = [missing('namespaces', 'ip'), lacking('python3'), lacking('rpcinfo')]
  .filter(text => text !== '')
  .join(', ')

let server: Program

beforeEach(async () => {
  for (const netns of [SERVER, CALLER]) {
    ip('netns', 'add', netns)
    ip('-n', netns, 'link', 'set', 'lo', 'up')
  }
  for (const n of [1, 2]) {
    ip('-n', SERVER, 'link', 'add', `e${n}`, 'type', 'veth', 'peer', 'name', `e${n}`, 'netns', CALLER)
    for (const [netns, host] of [
      [SERVER, 1],
      [CALLER, 2],
    ] as const) {
      ip('-n', netns, 'link', 'set', `e${n}`, 'addrgenmode', 'none')
      ip('-n', netns, 'link', 'set', `e${n}`, 'up')
      ip('-n', netns, 'address', 'add', `10.81.${n}.${host}/24`, 'dev', `e${n}`)
      ip('-n', netns, 'address', 'add', `fe80::${host}/64`, 'dev', `e${n}`, 'nodad')
    }
  }
  ip('-n', SERVER, 'address', 'add', '10.81.1.9/24', 'dev', 'e1')
  ip('-n', SERVER, 'address', 'add', 'fd81::1/64', 'dev', 'e1', 'nodad')
  ip('-n', SERVER, 'address', 'add', 'fd81::9/64', 'dev', 'e1', 'nodad')
  ip('-n', CALLER, 'address', 'add', 'fd81::2/64', 'dev', 'e1', 'nodad')
  server = new Program(SERVER, process.execPath, [PROGRAM])
  await server.said(/ready/)
})

afterEach(async () => {
  server?.kill()
  await server?.ended
  for (const netns of [SERVER, CALLER]) spawnSync('ip', ['netns', 'delete', netns])
})

describe.skipIf(reason !== '')(
  titleWithSkipReason('the kernel’s UDP answers from the address that was called', reason),
  () => {
    it('and says so, on each link, after the machine got another address, too', () => {
      const addresses = ['10.81.1.1', '10.81.1.9', '10.81.2.1', 'fd81::1', 'fd81::9']
      const told = (list: readonly string[]): string => list.map(one => `${one} ${one}.0.111\n`).join('')
      expect(call('python3', ASK, ...addresses)).toBe(told(addresses))
      // fe80::1 is there on both links. The name of a link means nothing on another machine.
      expect(call('python3', ASK, 'fe80::1%e1', 'fe80::1%e2')).toBe(
        'fe80::1%e1 fe80::1.0.111\nfe80::1%e2 fe80::1.0.111\n',
      )
      for (const address of addresses)
        expect(
          call('rpcinfo', '-T', address.includes(':') ? 'udp6' : 'udp', address, '100000', '4'),
        ).toContain('program 100000 version 4 ready and waiting')
      ip('-n', SERVER, 'address', 'add', '10.81.2.9/24', 'dev', 'e2')
      expect(call('python3', ASK, '10.81.2.9', '10.81.2.9')).toBe(told(['10.81.2.9', '10.81.2.9']))
    })
  },
)
