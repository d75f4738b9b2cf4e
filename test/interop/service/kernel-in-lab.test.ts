/** Services with `kernel: true` on a lab's stack node, whose kernel lies above the stack and shares its ports. */
import { spawnSync } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { missing, missingProgram, titleWithSkipReason } from '../../../src/stack/host/testing/requirements.ts'
import { HANG_MS, HANG_S } from '../../support/until.ts'
import { MAIN, readerEnvironment } from '../guide/shell.ts'

const reason = missing('shim', 'namespaces', 'tun') || missingProgram('curl')

const LAB = `version: 1
name: onkernel
nodes:
  near:
    services:
      store: { directory: data, kernel: true }
      centre: { kernel: true }
  open:
    services:
      store: { directory: data, kernel: true, address: 0.0.0.0 }
      files: { directory: ., kernel: true, address: 0.0.0.0, port: 80 }
links: [near -- open]
`

describe.skipIf(reason !== '')(
  titleWithSkipReason("services on the kernel's sockets in a lab", reason),
  () => {
    const directory = mkdtempSync(join(tmpdir(), 'putnext-on-kernel-'))
    const options = { env: readerEnvironment(directory), cwd: directory, timeout: HANG_MS }
    const run = (line: string) =>
      spawnSync(process.execPath, [MAIN, ...line.split(' ')], { ...options, encoding: 'utf8' })
    function putnext(line: string): string {
      const { status, stdout, stderr } = run(line)
      expect(status, stderr).toBe(0)
      return stdout
    }

    beforeAll(() => {
      writeFileSync(join(directory, 'lab.yaml'), LAB)
      putnext('lab up lab.yaml')
    })
    afterAll(() => {
      run('lab down onkernel')
      rmSync(directory, { recursive: true, force: true })
    })

    it.each([
      ['near', 'open'],
      ['open', 'near'],
    ])("the store of %s answers on the kernel's loopback and on the stack", (node, other) => {
      putnext(`lab exec ${node} -- putnext kv put 127.0.0.1:7379 key ${node}`)
      expect(putnext(`lab exec ${other} -- putnext kv get ${node}:7379 key`)).toBe(`${node}\n`)
    })

    it('a service that listens only on the kernel answers other nodes through the stack', () => {
      const curl = `lab exec near -- curl -sS --noproxy * -m ${HANG_S} http://open/lab.yaml`
      expect(putnext(curl)).toBe(LAB)
      putnext('filter open add tcp dport 80 reject')
      expect(run(curl).stderr).toMatch(/^curl: \(7\)/)
    })
  },
)
