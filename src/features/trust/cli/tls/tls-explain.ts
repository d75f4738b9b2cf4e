/** `putnext tls explain`: a real handshake, step by step. */
import { type Certificate, identityOf } from '../../../../distributed/trust/certificates/certificate.ts'
import type { TlsSide } from '../../../../distributed/trust/explain/records.ts'
import type { CommandRun } from '../../../../tools/cli/command.ts'
import { EXIT_CHECK_FAILED, EXIT_DONE } from '../../../../tools/cli/exit-codes.ts'
import { paragraph } from '../ca/paragraph.ts'
import { verdictOn } from '../ca/verdict.ts'
import { type RecordedHandshake, recordHandshake } from './handshake.ts'

const PROBE =
  "Before TLS, in the clear: the client made RPC's empty call with the mark AUTH_TLS, and the server answered STARTTLS (RFC 9289)."

export const tlsExplain: CommandRun = async invocation => {
  const { args, out } = invocation
  const handshake = await recordHandshake(invocation, args.required('HOST:PORT'))
  const { steps, chains, agreed, group, name, alert, failure } = handshake
  const verdict = chains.server.length === 0 ? null : verdictOn(invocation, chains.server, name)
  const seen = eavesdropperView(handshake)
  const refusal = alert ?? failure
  const server =
    verdict === null || agreed === null
      ? `proved nothing: ${refusal ?? 'its certificate cannot be read'}.`
      : `proved that it has the key of ${holderText(chains.server[0]!)}. ${verdict.text}`
  const lines = [
    ...(args.flag('rpc') || args.string('program') !== undefined ? [paragraph(PROBE), ''] : []),
    ...steps.flatMap(({ from, message, isEncrypted, bytes, text }, at) => [
      `${String(at + 1).padStart(2)}. ${from === 'client' ? 'client -> server' : 'server -> client'}  ${out.style('bold', message)}, ${bytes} bytes, ${isEncrypted ? 'encrypted' : 'in the clear'}`,
      paragraph(text, '    '),
    ]),
    '',
    out.style('bold', 'The proofs'),
    paragraph(server, '  server  '),
    paragraph(clientText(handshake), '  client  '),
    ...(agreed === null ? [] : ['', out.style('bold', 'The key'), paragraph(keyText(agreed, group), '  ')]),
    '',
    out.style('bold', 'An eavesdropper saw'),
    paragraph(
      `both addresses and ports, the times, and ${seen.bytes.client} bytes from the client and ${seen.bytes.server} from the server`,
      '  - ',
    ),
    paragraph(`these messages: ${seen.messages.join(', ')}`, '  - '),
    ...(seen.readable.length === 0
      ? []
      : [paragraph(`in the recorded bytes: ${seen.readable.join('; ')}`, '  - ')]),
    ...(seen.hidden.length === 0 ? [] : [paragraph(`but not: ${seen.hidden.join('; ')}`, '  - ')]),
    ...(seen.sample === null ? [] : [`  - of the rest only records like this: ${seen.sample}…`]),
  ]
  const identity = (side: TlsSide) => (chains[side][0] === undefined ? null : identityOf(chains[side][0]))
  out.report(
    {
      steps,
      agreed: agreed && { ...agreed, group },
      server: identity('server'),
      client: identity('client'),
      isTrusted: agreed !== null && verdict?.isTrusted === true,
      fault: verdict?.fault ?? null,
      refusal,
      eavesdropper: seen,
    },
    lines.join('\n'),
  )
  const isFine = refusal === null && (verdict?.isTrusted === true || verdict?.fault === 'no-root')
  return isFine ? EXIT_DONE : EXIT_CHECK_FAILED
}

function holderText(certificate: Certificate): string {
  const { kind, name, groups } = identityOf(certificate)
  return `the ${kind} "${name}"${groups.length === 0 ? '' : ` (groups: ${groups.join(', ')})`}`
}

function clientText({ chains, isClientAsked, agreed, alert, failure }: RecordedHandshake): string {
  const [own] = chains.client
  const none = isClientAsked
    ? 'proved nothing, although it was asked: --cert and --key give it a certificate.'
    : 'was not asked, and stays anonymous.'
  const proof = own === undefined ? none : `proved that it has the key of ${holderText(own)}.`
  if (alert !== null) return `${proof} The server refused: ${alert}.`
  if (agreed !== null && failure !== null)
    return `${proof} Then ${failure}; if it refused the client, its log has the reason.`
  return own === undefined ? proof : `${proof} The server did not object; its rules may still refuse calls.`
}

function keyText(
  { version, cipher }: NonNullable<RecordedHandshake['agreed']>,
  group: string | null,
): string {
  const origin =
    group === null
      ? "The client chose the secret and sent it under the server's key: a thief of that key can later read recordings."
      : `Its keys come from the ${group} exchange. They never crossed the network, and a later theft of a certificate's key does not reveal them.`
  return `${version.replace('v', ' ')} with ${cipher}, which encrypts each record and detects any change. ${origin}`
}

/** Searches the recorded bytes, so that each statement is about this very connection. */
function eavesdropperView({ recording, messages, chains, name }: RecordedHandshake) {
  const bytesOf = (side: TlsSide) =>
    Buffer.concat(recording.filter(({ from }) => from === side).map(({ bytes }) => bytes))
  const wire = { client: bytesOf('client'), server: bytesOf('server') }
  // With its length in front, as in ClientHello: a short name alone could occur by chance.
  const sniBytes = Buffer.concat([Buffer.from([0, 0, name.length]), Buffer.from(name)])
  const readable = wire.client.includes(sniBytes) ? [`the name "${name}" that the client asked for`] : []
  const hidden: string[] = []
  for (const side of ['server', 'client'] as const)
    for (const { der } of chains[side].slice(0, 1))
      (wire[side].includes(Buffer.from(der)) ? readable : hidden).push(`the ${side}'s certificate`)
  return {
    bytes: { client: wire.client.length, server: wire.server.length },
    messages: [...new Set(messages.filter(one => !one.isEncrypted).map(one => one.name))],
    readable,
    hidden,
    sample: messages.find(one => one.isEncrypted)?.wire.toString('hex') ?? null,
  }
}
