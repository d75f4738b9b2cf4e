/** OpenSSL accepts our certificates, requests and revocation lists, and we accept its own. */

import { spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { connect, createServer } from 'node:tls'
import { afterAll, describe, expect, it } from 'vitest'
import { certificatesPem } from '../../../src/distributed/trust/certificates/certificate.ts'
import {
  applyRevocationFile,
  readCertificates,
  readCredentials,
  readKeyHolder,
  readPemOrDer,
} from '../../../src/distributed/trust/certificates/files.ts'
import { issueKey } from '../../../src/distributed/trust/certificates/issue.ts'
import { newKey } from '../../../src/distributed/trust/certificates/keys.ts'
import { makeRequest, parseRequest } from '../../../src/distributed/trust/certificates/request.ts'
import { peerChainOf } from '../../../src/distributed/trust/tls/peer-chain.ts'
import { HostRandom } from '../../../src/stack/base/host-random.ts'
import { toPem } from '../../../src/stack/base/text/pem.ts'
import { titleWithSkipReason } from '../../../src/stack/host/testing/requirements.ts'
import { derOf, TestAuthority } from '../../support/trust.ts'

const reason = spawnSync('openssl', ['version']).status === 0 ? '' : 'openssl is not installed'
const cwd = mkdtempSync(join(tmpdir(), 'putnext-openssl-'))
afterAll(() => rmSync(cwd, { recursive: true }))
const at = (file: string): string => join(cwd, file)

function openssl(line: string): string {
  const { stdout, stderr } = spawnSync('openssl', line.split(' '), { cwd, encoding: 'utf8' })
  return stdout + stderr
}

const P256 = 'ec -pkeyopt ec_paramgen_curve:P-256'
const CA = '-addext basicConstraints=critical,CA:TRUE'

/** Makes NAME.key and NAME.crt. */
function theirs(name: string, key: string, issuer: string | null, more: string): void {
  writeFileSync(at('req.cnf'), '[req]\ndistinguished_name=dn\n[dn]\n')
  const signer = issuer === null ? '' : ` -CA ${issuer}.crt -CAkey ${issuer}.key`
  const files = `-keyout ${name}.key -out ${name}.crt`
  expect(
    openssl(
      `req -config req.cnf -x509 -noenc -newkey ${key} -subj /O=Shop/OU=staff/CN=${name} ${files}${signer} ${more}`,
    ),
  ).not.toMatch(/error/i)
}

describe.skipIf(reason !== '')(titleWithSkipReason('certificates and OpenSSL', reason), () => {
  it('it verifies ours strictly, with names, purposes and revocation', () => {
    const ca = new TestAuthority()
    ca.files(cwd, 'n1', { names: ['10.0.0.1', 'fd00::1'] })
    ca.files(cwd, 'person:alice', { keyType: 'ed25519' })
    const verify = (name: string, more: string) =>
      openssl(`verify -x509_strict -CAfile root.crt -untrusted ${name}.crt ${more} ${name}.crt`)
    expect(verify('n1', '-purpose sslserver -verify_hostname n1 -verify_ip fd00::1')).toBe('n1.crt: OK\n')
    expect(verify('alice', '-purpose sslserver')).toMatch('certificate purpose')
    const list = ca.revoke({ chain: readPemOrDer(at('n1.crt')) as string })
    writeFileSync(at('ours.crl'), toPem('X509 CRL', list))
    expect(verify('n1', '-crl_check -CRLfile ours.crl')).toMatch('certificate revoked')
    expect(verify('alice', '-purpose sslclient -crl_check -CRLfile ours.crl')).toBe('alice.crt: OK\n')
  })

  it('requests pass both ways', () => {
    writeFileSync(
      at('ours.csr'),
      toPem('CERTIFICATE REQUEST', makeRequest(newKey(), 'n1', ['n1.lab', '10.0.0.1'])),
    )
    const text = openssl('req -in ours.csr -verify -noout -text')
    expect(text).toMatch('verify OK')
    expect(text).toMatch('DNS:n1.lab, IP Address:10.0.0.1')
    openssl(
      'req -new -noenc -newkey ed25519 -keyout r.key -subj /CN=web -addext subjectAltName=DNS:web.lab -outform DER -out r.der',
    )
    expect(parseRequest(readPemOrDer(at('r.der')))).toMatchObject({
      commonName: 'web',
      dnsNames: ['web.lab'],
    })
  })

  it('we verify its chain of RSA, P-384 and Ed25519, obey its list, and issue below its authority', () => {
    theirs('top', 'rsa:2048', null, CA)
    theirs(
      'mid',
      'ec -pkeyopt ec_paramgen_curve:P-384',
      'top',
      `${CA} -sigopt rsa_padding_mode:pss -sha384 -addext nameConstraints=critical,permitted;DNS:lab`,
    )
    theirs(
      'web',
      'ed25519',
      'mid',
      '-set_serial 200 -sha512 -addext subjectAltName=DNS:web.lab,IP:fd00::7,URI:putnext:node:web',
    )
    theirs('out', P256, 'mid', '-addext subjectAltName=DNS:web.example')
    const credentials = readCredentials({ root: at('top.crt') }, Date.now)
    const chainOf = (name: string) => derOf([name, 'mid'].flatMap(one => readCertificates(at(`${one}.crt`))))
    expect(credentials.verify(chainOf('web'), 'server', 'fd00::7')).toMatchObject({
      kind: 'node',
      name: 'web',
      groups: ['staff'],
      serial: 'C8',
    })
    expect(() => credentials.verify(chainOf('out'), 'server')).toThrow('may not certify web.example')

    writeFileSync(at('index.txt'), '')
    writeFileSync(
      at('ca.cnf'),
      '[ca]\ndefault_ca=c\n[c]\ndatabase=index.txt\ndefault_md=sha256\ndefault_crl_days=1\n',
    )
    const asMid = 'ca -config ca.cnf -cert mid.crt -keyfile mid.key'
    openssl(`${asMid} -revoke web.crt -crl_reason keyCompromise`)
    writeFileSync(at('theirs.crl'), `${openssl(`${asMid} -gencrl`)}${readPemOrDer(at('mid.crt'))}`)
    applyRevocationFile(credentials, at('theirs.crl'))
    expect(() => credentials.verify(chainOf('web'), 'server')).toThrow('(serial C8) was revoked')

    for (const name of ['top', 'mid']) {
      const issuer = readKeyHolder(at(`${name}.crt`), at(`${name}.key`))
      const { chain } = issueKey(
        issuer,
        { kind: 'host', name: 'a.lab' },
        { nowMs: Date.now(), random: new HostRandom() },
      )
      writeFileSync(at('a.crt'), certificatesPem(chain))
      expect(openssl('verify -CAfile top.crt -untrusted a.crt a.crt')).toBe('a.crt: OK\n')
    }
  })

  it('we accept a root whose RSA-PSS key has parameters', () => {
    theirs('pss', 'rsa-pss -pkeyopt rsa_pss_keygen_md:sha256 -pkeyopt rsa_pss_keygen_saltlen:32', null, CA)
    theirs('leaf', P256, 'pss', '-sha256')
    const credentials = readCredentials({ root: at('pss.crt') }, Date.now)
    expect(credentials.verify(derOf(readCertificates(at('leaf.crt'))), 'client').name).toBe('leaf')
  })

  it('we accept a root of version 1, but no other issuer of that version', () => {
    const sign = (name: string, signer: string): void => {
      openssl(
        `req -config req.cnf -new -noenc -newkey ${P256} -subj /CN=${name} -keyout ${name}.key -out a.csr`,
      )
      openssl(`x509 -req -in a.csr ${signer} -out ${name}.crt`)
    }
    theirs('any', P256, null, CA)
    sign('old', '-signkey old.key')
    sign('below', '-CA old.crt -CAkey old.key')
    // From 3.2 on, OpenSSL writes only version 3.
    const isVersion1 = /Version: 1/.test(openssl('x509 -in old.crt -noout -text'))
    const isAuthority = (name: string) => readCertificates(at(`${name}.crt`))[0]!.isAuthority
    expect([isAuthority('old'), isAuthority('below')]).toEqual([isVersion1, false])
  })

  it('RFC 5280 §5.2.5: we obey a list with a distribution point, unless it is one of several parts', () => {
    theirs('step', P256, null, CA)
    theirs('erin', P256, 'step', '-sha256')
    const listWith = (point: string): string => {
      writeFileSync(at('step.txt'), '')
      const head = '[ca]\ndefault_ca=c\n[c]\ndatabase=step.txt\ndefault_md=sha256\ndefault_crl_days=1\n'
      const tail = `[e]\nissuingDistributionPoint=critical,@p\n[p]\nfullname=URI:http://ca.example/crl\n${point}\n`
      writeFileSync(at('step.cnf'), head + tail)
      const asStep = 'ca -config step.cnf -cert step.crt -keyfile step.key'
      if (point !== 'onlyCA=TRUE') openssl(`${asStep} -revoke erin.crt`)
      return openssl(`${asStep} -gencrl -crlexts e`)
    }
    const credentials = readCredentials({ root: at('step.crt') }, Date.now)
    const users = listWith('onlyuser=TRUE')
    applyRevocationFile(credentials, users)
    expect(() => applyRevocationFile(credentials, listWith('onlyCA=TRUE'))).toThrow('other certificates')
    expect(() => credentials.verify(derOf(readCertificates(at('erin.crt'))), 'client')).toThrow('was revoked')
    expect(() => applyRevocationFile(credentials, users + listWith('onlyCA=TRUE'))).toThrow('partial lists')
    for (const point of ['indirectCRL=TRUE', 'onlysomereasons=keyCompromise'])
      expect(() => applyRevocationFile(credentials, listWith(point))).toThrow('it is indirect, or')
  })

  it("we read a peer's chain that has an unusual curve", async () => {
    theirs('card', 'ec -pkeyopt ec_paramgen_curve:brainpoolP256r1', null, CA)
    theirs('frank', P256, 'card', '-sha256')
    const chain = ['frank', 'card'].flatMap(name => readCertificates(at(`${name}.crt`)))
    const server = createServer({
      key: readPemOrDer(at('frank.key')) as string,
      cert: certificatesPem(chain),
    })
    await once(server.listen(0, '127.0.0.1'), 'listening')
    const { port } = server.address() as AddressInfo
    const socket = connect({ host: '127.0.0.1', port, rejectUnauthorized: false })
    await once(socket, 'secureConnect')
    const sent = peerChainOf(socket)
    socket.destroy()
    server.close()
    expect(sent).toEqual(derOf(chain))
  })

  it.each([
    ['rsa:1024', '-sha256', 'key that is weak or not supported: RSA 1024'],
    [P256, '-sha1', 'signature that is weak or not supported: ECDSA with SHA-1'],
  ])('we refuse %s with %s', (key, hash, message) => {
    theirs('small', P256, null, CA)
    theirs('weak', key, 'small', hash)
    const credentials = readCredentials({ root: at('small.crt') }, Date.now)
    expect(() => credentials.verify(derOf(readCertificates(at('weak.crt'))), 'client')).toThrow(message)
  })
})
