/** The errors of ACME (RFC 8555 §6.7), sent as problem documents (RFC 7807). */
import * as v from 'valibot'

export const PROBLEM_PREFIX = 'urn:ietf:params:acme:error:'

/** The problem types in use, with their usual HTTP status. */
const STATUS = {
  accountDoesNotExist: 400,
  alreadyRevoked: 400,
  badCSR: 400,
  badNonce: 400,
  badPublicKey: 400,
  badRevocationReason: 400,
  badSignatureAlgorithm: 400,
  connection: 400,
  dns: 400,
  externalAccountRequired: 400,
  incorrectResponse: 403,
  invalidContact: 400,
  malformed: 400,
  orderNotReady: 403,
  rateLimited: 429,
  rejectedIdentifier: 400,
  serverInternal: 500,
  unauthorized: 403,
  unsupportedContact: 400,
  unsupportedIdentifier: 400,
} as const

export interface ProblemExtras {
  readonly status?: number
  /** The remedy. Other clients show only `detail`, so it is appended there too, and `reason` has the text without it. */
  readonly hint?: string | undefined
  readonly headers?: Readonly<Record<string, string>>
  /** Further members of the document. */
  readonly members?: object
}

export class AcmeProblem extends Error {
  readonly type: keyof typeof STATUS
  readonly status: number
  readonly extras: ProblemExtras

  constructor(type: keyof typeof STATUS, detail: string, extras: ProblemExtras = {}) {
    super(detail)
    this.type = type
    this.status = extras.status ?? STATUS[type]
    this.extras = extras
  }

  toJSON(): object {
    const { hint, members } = this.extras
    const reason = hint === undefined ? undefined : this.message
    const detail = hint === undefined ? this.message : `${this.message}; ${hint}`
    return { type: PROBLEM_PREFIX + this.type, detail, status: this.status, hint, reason, ...members }
  }
}

/** Validates a part of a request. @param label - names the part in the error @throws AcmeProblem */
export function parseShape<T>(schema: v.GenericSchema<unknown, T>, value: unknown, label: string): T {
  const result = v.safeParse(schema, value, { abortEarly: true })
  if (result.success) return result.output
  const [issue] = result.issues
  const path = v.getDotPath(issue)
  const fault = issue.input === undefined ? 'is missing' : `is invalid: ${issue.message.slice(0, 200)}`
  throw new AcmeProblem('malformed', `${path === null ? label : `"${path}" of ${label}`} ${fault}`)
}
