/** `verify: true` in each mode, and `module check` on the same file. */
import { existsSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import type { LabStatus } from '../../src/lab/inspect/status.ts'
import { missing, titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import { NO_STATE, run, temporaryState } from './host-state.ts'

const CLI = fileURLToPath(new URL('../../dist/cli/main.js', import.meta.url))
const reason = missing('shim', 'namespaces', 'tun') || (existsSync(CLI) ? '' : 'dist is not built')

/** Changes the window of TCP to port 5201, and its checksum as if that were always finished. */
const MODULE = `import { bytes, M_DATA, pullupmsg, putnext, unshare } from 'putnext/streams'
function put(q, mp) {
  if (mp.type !== M_DATA) return putnext(q, mp)
  mp = pullupmsg(mp, -1)
  mp &&= unshare(mp)
  if (mp === null) return
  const p = Buffer.from(bytes(mp).buffer, bytes(mp).byteOffset + mp.rptr, mp.wptr - mp.rptr)
  if (p.length >= 40 && p[0] === 0x45 && p[9] === 6 && p.readUInt16BE(22) === 5201) {
    const sum = (~p.readUInt16BE(36) & 0xffff) + (~p.readUInt16BE(34) & 0xffff) + 999
    p.writeUInt16BE(~(sum % 0xffff || 0xffff) & 0xffff, 36)
    p.writeUInt16BE(999, 34)
  }
  putnext(q, mp)
}
export default { name: 'narrow', hiwat: 65536, lowat: 0, open: () => null, close() {}, read: { put }, write: { put } }
`
const LAB = `version: 1
name: pnverify
verify: true
modules: [./narrow.mjs]
nodes:
  a: { kind: linux }
  b: { services: [iperf], modules: ['null'] }
  c: { kind: linux }
links:
  - { endpoints: [a, b], at: { a: { modules: [narrow, 'null'] } }, impair: { rate: 5mbit } }
  - c -- b
events:
  - at 0s: iperf a b for=1s
expect: [skipped]
`

let state = NO_STATE
const putnext = (...args: string[]): { code: number; text: string } =>
  run('env', [`PUTNEXT_STATE_DIR=${state.path}/s`, process.execPath, CLI, ...args])

function file(name: string, text: string): string {
  writeFileSync(join(state.path, name), text)
  return join(state.path, name)
}

describe.skipIf(reason !== '')(
  titleWithSkipReason('a module with wrong unfinished checksums', reason),
  () => {
    beforeAll(() => {
      state = temporaryState()
      file('narrow.mjs', MODULE)
    })
    afterAll(() => {
      putnext('lab', 'prune', '--all')
      state.remove()
    })

    it('is refused by module check, which finds the port in its source', () => {
      const { code, text } = putnext('module', 'check', join(state.path, 'narrow.mjs'))
      expect(text).toMatch(/FAIL packets with unfinished.*\n.*unfinished TCP checksum.*\n +before: .* > 5201/)
      expect(code).toBe(3)
    })

    it('is named in virtual time, where the run stays the same', () => {
      const [on, off] = [LAB, LAB.replace('verify: true', 'verify: false')].map(
        lab => putnext('lab', 'up', '--mode', 'sim', file('sim.yaml', lab)).text,
      )
      expect(on!.match(/\S+ \S+ wrong packet 1,.*? checksum/g), on).toEqual([
        'a: eth0/narrow: wrong packet 1, going down: the unfinished TCP checksum',
      ])
      expect(off).not.toContain('wrong packet')
      // The hash of the trace covers events too, so it differs.
      expect(on).toContain(off!.match(/iperf a -> b: .*\n\d+ packets/)![0])
    })

    it('is named by lab status, on a cable and when pushed onto a running node', () => {
      expect(putnext('lab', 'up', file('lab.yaml', LAB.split('events')[0]!))).toMatchObject({ code: 0 })
      const blamedAfter = (host: string): string[] => {
        expect(
          putnext('lab', 'exec', `pnverify/${host}`, '--', 'bash', '-c', ': </dev/tcp/10.77.2.2/5201'),
        ).toMatchObject({ code: 0 })
        const [json, ...warnings] = putnext('lab', 'status', 'pnverify', '--json').text.split('\n')
        expect(warnings.join('\n')).toContain('made wrong by the module')
        const [status]: LabStatus[] = JSON.parse(json!).result.labs
        return status!.wrongPackets!.map(({ node, module }) => `${node} ${module}`)
      }
      expect(blamedAfter('a')).toEqual(['fabric a:eth0:packets/narrow'])
      expect(putnext('plumb', 'pnverify/b', 'push', 'eth1', 'narrow')).toMatchObject({ code: 0 })
      expect(blamedAfter('c')).toEqual(['b eth1/narrow', 'fabric a:eth0:packets/narrow'])
      const { code, text } = putnext('lab', 'status')
      expect(code).toBe(3)
      expect(text).toMatch(/b: eth1\/narrow: wrong-packets \d+, going up: the unfinished TCP/)
    })
  },
)
