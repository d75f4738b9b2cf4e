/** The schema of the key `trust` in node files. */
import * as v from 'valibot'
import { parseAddress, parsePrefix } from '../../stack/base/address/address.ts'

const RULE = /^(?:anyone|(?:node|group|person|host|balancer):\S+)$/
const RULE_FORMS =
  'node:NAME, group:NAME, person:NAME, host:NAME, balancer:NAME (each also with *), or anyone'

const file = (text: string) =>
  v.pipe(
    v.string('must be the path of a file'),
    v.nonEmpty('must be the path of a file'),
    v.description(`${text}. A PEM or DER file, or PEM text`),
  )

export const allowSchema = v.pipe(
  v.record(
    v.string(),
    v.array(
      v.pipe(v.string(`must be ${RULE_FORMS}`), v.regex(RULE, `must be ${RULE_FORMS}`)),
      'must be a list, as [node:*, group:admins]',
    ),
    'must be a map of services, as {store: [node:*]}',
  ),
  v.description(
    `Allowed callers of each service: ${RULE_FORMS}. A service without an entry admits all nodes, users and balancers, with some exceptions`,
  ),
)

const PLAIN = 'must be an address, or a prefix as 10.0.0.0/8'

export const plainSchema = v.pipe(
  v.array(
    v.pipe(
      v.string(PLAIN),
      v.check(text => parseAddress(text) !== null || parsePrefix(text) !== null, PLAIN),
    ),
    'must be a list of addresses and prefixes',
  ),
  v.description('Servers that the node calls without TLS, such as a name server: addresses and prefixes'),
)

export const trustSchema = v.pipe(
  v.strictObject({
    root: file('Certificates of the trusted roots'),
    certificate: file("The node's certificate, followed by the certificate of its CA"),
    key: file("The node's private key"),
    revoked: v.optional(file('Revocation lists')),
    authority: v.optional(
      v.pipe(
        v.string('must be an address, as 10.77.1.1'),
        v.nonEmpty('must be an address, as 10.77.1.1'),
        v.description('Address of the CA that renews the certificate'),
      ),
    ),
    allow: v.optional(allowSchema, {}),
    plain: v.optional(plainSchema),
  }),
  v.description("Turns on mutual TLS (mTLS) for the node's services and for its calls to other nodes"),
)

export type TrustConfig = v.InferOutput<typeof trustSchema>

export interface LabNodeTrust {
  readonly allow: TrustConfig['allow']
  readonly plain?: string[]
  readonly lifetimeMs: number
  /** Address at which the node renews; absent unless a node serves the lab's authority. */
  readonly authority?: string
}
