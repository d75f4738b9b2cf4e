/** Says in plain words what each message of a TLS handshake does. */
import { printable } from '../../../stack/base/text/printable.ts'
import { type Certificate, parseCertificate, quoteHolder } from '../certificates/certificate.ts'
import { CHAIN_LENGTH_MAX } from '../certificates/chain.ts'
import { decompressCertificate } from './compression.ts'
import { helloFields, TlsFields, type TlsMessage, type TlsSide } from './records.ts'

export interface HandshakeStep {
  readonly from: TlsSide
  readonly message: string
  readonly isEncrypted: boolean
  readonly bytes: number
  readonly text: string
}

export interface HandshakeTranscript {
  readonly steps: readonly HandshakeStep[]
  /** The certificates that each side sent and that can be read. */
  readonly chains: Readonly<Record<TlsSide, readonly Certificate[]>>
  /** The group of the key exchange, as `X25519`; null if there was none. */
  readonly group: string | null
  readonly isClientAsked: boolean
  /** The server's error alert in words; null if it sent none that can be read. */
  readonly alert: string | null
}

const [SERVER_NAME, PROTOCOLS, VERSIONS, KEY_SHARE] = [0, 16, 43, 51]
const TLS_1_3 = 0x0304
/** The start of the random number that marks a HelloRetryRequest (RFC 8446 §4.1.3). */
const HELLO_RETRY_PREFIX = 'cf21ad74e59a6111'
const GROUPS: Readonly<Record<number, string>> = {
  22: 'secp256k1',
  23: 'P-256',
  24: 'P-384',
  25: 'P-521',
  26: 'brainpoolP256r1',
  27: 'brainpoolP384r1',
  28: 'brainpoolP512r1',
  29: 'X25519',
  30: 'X448',
  31: 'brainpoolP256r1tls13',
  32: 'brainpoolP384r1tls13',
  33: 'brainpoolP512r1tls13',
  256: 'ffdhe2048',
  257: 'ffdhe3072',
  258: 'ffdhe4096',
  259: 'ffdhe6144',
  260: 'ffdhe8192',
  512: 'MLKEM512',
  513: 'MLKEM768',
  514: 'MLKEM1024',
  4587: 'SecP256r1MLKEM768',
  4588: 'X25519MLKEM768',
  4589: 'SecP384r1MLKEM1024',
}
const ALERTS: Readonly<Record<number, string>> = {
  40: 'the handshake failed: no cipher in common, or a certificate is missing',
  42: 'the certificate is bad',
  43: 'the certificate is of an unsupported kind',
  44: 'the certificate is revoked',
  45: 'the certificate has expired',
  46: 'the certificate is not accepted',
  48: "the certificate's CA is unknown",
  49: 'access is denied',
  70: 'no version of TLS is in common',
  112: 'the server does not know that name',
  116: 'a certificate is required',
  120: 'no application protocol is in common',
}

const groupName = (id: number): string => GROUPS[id] ?? `group ${id}`
const shortHex = (bytes: Buffer): string => `${bytes.toString('hex', 0, 6)}…`
const printableText = (bytes: Buffer): string => printable(bytes.toString('latin1'))

function protocolsIn(extensions: Map<number, TlsFields>): string {
  const list = new TlsFields(extensions.get(PROTOCOLS)?.vector(2) ?? Buffer.alloc(0))
  const names: string[] = []
  while (!list.isAtEnd) names.push(printableText(list.vector(1)))
  return names.join(', ')
}

/** A client may send keys of several groups, and the server chooses one. */
function keySharesIn(extensions: Map<number, TlsFields>): string[] {
  const list = new TlsFields(extensions.get(KEY_SHARE)?.vector(2) ?? Buffer.alloc(0))
  const texts: string[] = []
  while (!list.isAtEnd)
    texts.push(`Sends the public half of a new ${groupName(list.number(2))} key: ${shortHex(list.vector(2))}`)
  return texts
}

class HandshakeDescriber {
  readonly chains: Record<TlsSide, Certificate[]> = { client: [], server: [] }
  group: string | null = null
  isClientAsked = false
  alert: string | null = null
  private isTls13 = false

  describeMessage({ from, name, body }: TlsMessage): string {
    const fields = new TlsFields(body)
    const holder = this.chains[from][0]
    const key = holder === undefined ? 'its private key' : `the private key of ${quoteHolder(holder)}`
    switch (name) {
      case 'ClientHello':
        return this.clientHello(helloFields(body))
      case 'ServerHello':
        return this.serverHello(body)
      case 'EncryptedExtensions': {
        const protocol = protocolsIn(fields.extensions())
        return protocol === ''
          ? 'Confirms the remaining options.'
          : `Chooses the application protocol ${protocol}.`
      }
      case 'CertificateRequest':
        this.isClientAsked = true
        return 'Asks the client to prove its identity, too.'
      case 'Certificate':
        return this.certificate(from, fields)
      case 'CompressedCertificate':
        return this.compressedCertificate(from, body)
      case 'CertificateVerify':
        return `Signs all messages so far with ${key}. This is the proof: a copied certificate is of no use without that key.`
      case 'ServerKeyExchange':
        this.group = fields.number(1) === 3 ? groupName(fields.number(2)) : 'Diffie-Hellman'
        return `Sends the public half of a new ${this.group} key, signed with ${key}. This is the proof: a copied certificate is of no use without that key.`
      case 'ServerHelloDone':
        return "Ends the server's turn."
      case 'ClientKeyExchange':
        return this.group === null
          ? "Sends a secret, encrypted with the key in the server's certificate."
          : 'Sends the public half of its own new key. Both sides now compute the same secret.'
      case 'Finished':
        return 'Sends a keyed hash of the whole handshake: it has the same secret, and no message was changed on the way.'
      case 'NewSessionTicket':
        return 'Offers a token that shortens the next handshake.'
      case 'Alert':
        if (fields.number(1) === 1) return 'Ends its side of the conversation in good order.'
        return this.refusal(from, fields.number(1))
      default:
        return name === 'Data' ? 'Sends data of the application.' : 'Its content is not shown here.'
    }
  }

  private refusal(from: TlsSide, code: number): string {
    const reason = ALERTS[code] ?? `alert ${code}`
    if (from === 'server') this.alert = reason
    return `Refuses: ${reason}.`
  }

  private clientHello(fields: TlsFields): string {
    const suites = fields.vector(2).length >> 1
    fields.vector(1)
    const extensions = fields.extensions()
    const name = extensions.get(SERVER_NAME)?.vector(2).subarray(3)
    const protocols = protocolsIn(extensions)
    return [
      `Offers ${suites} cipher suites${protocols === '' ? '' : ` and the protocols ${protocols}`}.`,
      ...(name === undefined ? [] : [`Asks for the server ${printableText(name)}.`]),
      ...keySharesIn(extensions),
    ].join(' ')
  }

  private serverHello(body: Buffer): string {
    const fields = helloFields(body)
    fields.take(3)
    const extensions = fields.extensions()
    this.isTls13 = extensions.get(VERSIONS)?.number(2) === TLS_1_3
    const share = extensions.get(KEY_SHARE)
    if (share === undefined) return `Chooses TLS 1.${(body[1] ?? 1) - 1} and a cipher suite.`
    this.group = groupName(share.number(2))
    if (body.toString('hex', 2, 10) === HELLO_RETRY_PREFIX)
      return `Asks the client to begin again with a ${this.group} key.`
    if (this.group.includes('MLKEM'))
      return (
        `Chooses TLS 1.3, and answers the client's ${this.group} key: ${shortHex(share.vector(2))} ` +
        'The answer holds a new secret that only the private half of that key can open. It resists quantum computers.'
      )
    return (
      `Chooses TLS 1.3, and sends the public half of its own new ${this.group} key: ${shortHex(share.vector(2))} ` +
      "Each side combines its private half with the other's public half, and both get the same secret."
    )
  }

  private compressedCertificate(from: TlsSide, body: Buffer): string {
    const { algorithm, message } = decompressCertificate(body)
    if (message === null) return `Sends a chain that is compressed with ${algorithm}, and cannot be unpacked.`
    return `${this.certificate(from, new TlsFields(message))} The message is compressed with ${algorithm}.`
  }

  private certificate(from: TlsSide, fields: TlsFields): string {
    if (this.isTls13) fields.vector(1)
    const chain: Certificate[] = []
    this.chains[from] = chain
    for (const list = new TlsFields(fields.vector(3)); !list.isAtEnd && chain.length <= CHAIN_LENGTH_MAX;) {
      try {
        chain.push(parseCertificate(list.vector(3), `its part ${chain.length + 1}`))
      } catch (error) {
        return `Sends a chain, but ${(error as Error).message}.`
      }
      if (this.isTls13) list.vector(2)
    }
    if (chain.length === 0) return 'Has no certificate to show.'
    const above = chain.slice(1).map(one => `, then that of ${quoteHolder(one)}`)
    return `Shows the certificate of ${quoteHolder(chain[0]!)}${above.join('')}. Certificates are public, so this alone proves nothing.`
  }
}

export function describeHandshake(messages: readonly TlsMessage[]): HandshakeTranscript {
  const narrator = new HandshakeDescriber()
  const steps = messages.map(message => {
    const { from, name, isEncrypted, body } = message
    return { from, message: name, isEncrypted, bytes: body.length, text: narrator.describeMessage(message) }
  })
  const { chains, group, isClientAsked, alert } = narrator
  return { steps, chains, group, isClientAsked, alert }
}
