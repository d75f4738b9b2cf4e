/** Control requests for a node that is an authority, and for one that joins an authority. */

import * as v from 'valibot'
import { certificateGroup } from '../../distributed/serving/label-options.ts'
import type { RouteContext, RouteHandler } from '../../node/control/control-hooks.ts'
import { nodeName } from '../../node/services/options.ts'
import { StackError } from '../../stack/base/errors.ts'
import { authorityOf } from './in-node.ts'
import type { JoinRequest } from './service/authority/client/join.ts'
import { canonicalSubject } from './service/authority/policy.ts'
import { toShownCertificate } from './service/authority/records.ts'
import type { AuthorityService } from './service/authority/service.ts'
import { REVOCATION_REASONS } from './service/authority/settings.ts'

const CODE_MS_MAX = 7 * 86_400_000
const REQUESTER = 'the control port'

const subject = v.pipe(
  v.string(),
  v.check(text => canonicalSubject(text) !== null, 'must be a DNS name or an address'),
)

const codeRequest = v.strictObject({
  name: nodeName,
  groups: v.optional(v.pipe(v.array(certificateGroup), v.maxLength(32)), []),
  /** Further DNS names and addresses. */
  names: v.optional(v.pipe(v.array(subject), v.maxLength(64)), []),
  lifetimeMs: v.optional(v.pipe(v.number(), v.minValue(1_000), v.maxValue(CODE_MS_MAX))),
})

const revokeRequest = v.strictObject({
  /** A serial number, a holder, or a certificate as PEM. */
  target: v.pipe(v.string(), v.nonEmpty()),
  reason: v.optional(
    v.picklist(Object.keys(REVOCATION_REASONS) as (keyof typeof REVOCATION_REASONS)[]),
    'unspecified',
  ),
})

const joinRequest = v.strictObject({ authority: v.string(), root: v.string(), code: v.string() })

/** The result of a join, as PEM. */
export interface JoinedFiles {
  readonly root: string
  readonly chain: string
  readonly key: string
}

function requireAuthority({ node }: RouteContext): AuthorityService {
  const authority = authorityOf(node)
  if (authority !== null) return authority
  throw new StackError('ERR_NOT_FOUND', `${node.name} is not a CA`, {
    hint: 'a node is one if its file has services: {authority: {directory: DIRECTORY}}',
  })
}

async function postCode(context: RouteContext): Promise<unknown> {
  const { lifetimeMs, ...grant } = context.body as v.InferOutput<typeof codeRequest>
  const authority = requireAuthority(context)
  const code = await authority.makeCode(grant, REQUESTER, lifetimeMs)
  return { ...code, root: authority.root.fingerprint, authority: authority.address }
}

async function postRevoke(context: RouteContext): Promise<unknown> {
  const { target, reason } = context.body as v.InferOutput<typeof revokeRequest>
  const authority = requireAuthority(context)
  const revoked = await authority.revoke(target, reason, REQUESTER)
  const { unconfirmed = [] } = authority.list()
  return { revoked: revoked.map(toShownCertificate), withinMs: authority.refreshMs, unconfirmed }
}

async function postJoin({ node, body, signal }: RouteContext): Promise<JoinedFiles> {
  const { joinAuthority } = await import('./service/authority/client/join.ts')
  return joinAuthority(node, body as JoinRequest, signal)
}

export const listRoute: RouteHandler = { run: context => requireAuthority(context).list() }
export const codeRoute: RouteHandler = { schema: codeRequest, run: postCode }
export const revokeRoute: RouteHandler = { schema: revokeRequest, run: postRevoke }
export const joinRoute: RouteHandler = { schema: joinRequest, run: postJoin }
