import { chmodSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, describe, expect, it } from 'vitest'
import { derOf, TestAuthority } from '../../../../test/support/trust.ts'
import { Prng } from '../../../stack/base/prng.ts'
import { ManualClock, seconds } from '../../../stack/base/time.ts'
import { CheckedRuntime } from '../../../stack/checks/runtime.ts'
import { Arena } from '../../../stack/streams/mblk/arena.ts'
import { certificatesPem } from './certificate.ts'
import { readCertificates, readKey, readKeyHolder } from './files.ts'
import { keyPem } from './keys.ts'
import { FILE_POLL_SECONDS, readOwnCredentials, watchCredentials } from './watched-files.ts'

const directory = mkdtempSync(join(tmpdir(), 'putnext-certificates-'))
afterAll(() => rmSync(directory, { recursive: true }))
const ca = new TestAuthority()
const { key, chain } = ca.holder('n1')
const pem = certificatesPem(chain)

let files = 0
function saved(content: string | Uint8Array, mode = 0o600): string {
  const path = join(directory, `file${files++}`)
  writeFileSync(path, content)
  chmodSync(path, mode)
  return path
}

describe('files of certificates and keys', () => {
  it.each([
    ['DER', chain[0]!.der],
    ['line ends of Windows', pem.replaceAll('\n', '\r\n')],
    ['UTF-16', Buffer.from(`\uFEFF${pem}`, 'utf16le')],
    ['text around it, and indentation', `Bag Attributes\n${pem.replaceAll('\n', '\n   ')}the end`],
    ['one line', pem.replaceAll('\n', '\\n')],
    ['its key in front', keyPem(key) + pem],
  ])('a certificate is read with %s', (_, content) => {
    expect(readCertificates(saved(content))[0]!.serial).toBe(chain[0]!.serial)
  })

  it.each(['pkcs8', 'sec1'] as const)('a key is read as %s, and a group may share it', type => {
    for (const content of [key.export({ type, format: 'pem' }), key.export({ type, format: 'der' })])
      expect(readKey(saved(content, 0o640)).equals(key)).toBe(true)
  })

  const locked = { cipher: 'aes-128-cbc', passphrase: 'secret' }
  it.each([
    ['does not belong to the certificate of "n1"', pem, ca.issue('n1').key],
    ['is encrypted with a passphrase', pem, key.export({ type: 'pkcs8', format: 'pem', ...locked })],
    ['is encrypted with a passphrase', pem, key.export({ type: 'sec1', format: 'pem', ...locked })],
    ['is encrypted with a passphrase', pem, key.export({ type: 'pkcs8', format: 'der', ...locked })],
    ['in the wrong order', certificatesPem(chain.toReversed()), keyPem(key)],
    ['in the wrong order', certificatesPem([chain[0]!, ...ca.root.chain, chain[1]!]), keyPem(key)],
    ['holds a private key, but no certificate', keyPem(key), pem],
    ['holds a certificate, but no private key', pem, pem],
    ['is cut off', pem.slice(0, 200), keyPem(key)],
    ['is empty', '', keyPem(key)],
    ['is neither PEM nor DER', '<html>', keyPem(key)],
  ])('refuses: %s', (message, certificate, keyContent) => {
    expect(() => readKeyHolder(saved(certificate), saved(keyContent))).toThrow(message)
  })

  it('refuses a key that all users can read', () => {
    expect(() => readKey(saved(keyPem(key), 0o644))).toThrow('is open to every user')
  })
})

describe('the files of a running node', () => {
  function started() {
    const clock = new ManualClock()
    const events: string[] = []
    const onEvent = ({ name, text }: { name: string; text: string }) => events.push(`${name} ${text}`)
    const runtime = new CheckedRuntime({
      arena: new Arena({ sizeBytes: 2 ** 20 }),
      clock,
      random: new Prng(1),
      onEvent,
    })
    const paths = { ...ca.files(directory, 'n1'), revoked: saved(ca.revoke(ca.issue('n9'))) }
    const credentials = readOwnCredentials(paths, runtime)
    watchCredentials(credentials, paths, runtime)
    const poll = (times = 1): void => {
      for (let i = 0; i < times; i++) {
        clock.advance(seconds(FILE_POLL_SECONDS))
        runtime.turn()
      }
    }
    return { runtime, paths, credentials, events, poll }
  }

  it('are taken up once key and certificate fit again, with one warning meanwhile', () => {
    const { paths, credentials, events, poll } = started()
    const [before, next] = [credentials.own, ca.issue('n1', { names: ['new.lab'] })]
    writeFileSync(paths.certificate, next.chain)
    poll(4)
    expect(credentials.own).toBe(before)
    expect(events).toEqual([expect.stringMatching(/^trust.not-reloaded .*does not belong/)])
    writeFileSync(paths.key, `${next.key}\n`)
    poll()
    expect(credentials.own).toEqual(next)
  })

  it('revoke a peer, and an older list does not undo that', () => {
    const { paths, credentials, events, poll } = started()
    const [old, peer] = [readFileSync(paths.revoked), ca.issue('n2')]
    const identity = credentials.verify(derOf(peer.chain), 'client')
    for (const list of [ca.revoke(peer), old]) {
      writeFileSync(paths.revoked, list)
      poll(2)
      expect(credentials.lapseOf(identity)?.message).toMatch('was revoked')
    }
    expect(events.at(-1)).toMatch('older than the revocation list in force')
  })

  it('must include the authority', () => {
    const { runtime, paths } = started()
    const alone = {
      ...paths,
      certificate: saved(certificatesPem(chain.slice(0, 1))),
      key: saved(keyPem(key)),
    }
    expect(() => readOwnCredentials(alone, runtime)).toThrow(
      'came without that of its issuer "test authority"',
    )
  })
})
