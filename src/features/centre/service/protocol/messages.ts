/**
 * The messages between a centre and its nodes. The centre assigns a state to each node, and the node reports the state
 * that it has; an upgrade only changes assignments. The messages travel as JSON, and a reader ignores keys that it does
 * not know, because old and new versions of Putnext run side by side.
 */

/** A node file, or a part of one, as it is written: without defaults. */
export type NodeFile = Readonly<Record<string, unknown>>

export type Labels = Readonly<Record<string, string>>

export type PackageKind = 'putnext' | 'service' | 'module'

/** One version of a signed package. */
export interface Release {
  readonly kind: PackageKind
  readonly name: string
  readonly version: string
  /** SHA-256 of the archive, in hexadecimal. */
  readonly digest: string
  readonly bytes: number
  /** The archive's signature, in the format of minisign. Each node verifies it with its own keys. */
  readonly signature: string
}

/** The state that a node is to have. */
export interface Assignment {
  /** Hash of the other fields, so every centre gives the same assignment the same id. */
  readonly id: string
  /** The values of the node's groups, merged. They override the node's own file. */
  readonly values: NodeFile
  /** Keys, as `tcp.ecn`, for which the node's own file wins. */
  readonly local: readonly string[]
  readonly packages: readonly Release[]
  /** True while the upgrade to one of the packages may still be rolled back. The node then keeps its previous image. */
  readonly onTrial: boolean
  /** The node restarts once for each new value, and so applies the changes that wait for a restart. */
  readonly restart: number
  /** True if the centre's configuration has never been changed, as after the loss of its store. No part of `id`. */
  readonly isBlank?: boolean | undefined
}

/** Most services whose calls a report lists. */
export const SERVICES_MAX = 32

export interface Health {
  /** One sentence for each check that fails. */
  readonly problems: readonly string[]
  /** Calls and requests that the node's services have handled in this incarnation. */
  readonly calls: number
  /** The part of `calls` that failed. */
  readonly errors: number
  /** The calls of each running service and RPC program that has had some. Stored reports of 0.3.0 lack it. */
  readonly services?: readonly { readonly name: string; readonly calls: number }[] | undefined
  /** Resident memory. Missing if the node shares its process with others. */
  readonly memoryBytes?: number | undefined
}

/** The crashes of a node in the last hour. They are no part of its health, so that no upgrade waits for them to age. */
export interface RecentCrashes {
  readonly count: number
  /** The reason for the last one. */
  readonly reason: string
}

/** The state that a node has. */
export interface Report {
  readonly name: string
  /** Id of the store whose centres the node follows; empty before the first. Stored reports lack it. */
  readonly store?: string | undefined
  /** Differs for each start of the node. */
  readonly life: number
  /** Version of the Putnext that runs. */
  readonly version: string
  readonly address: string | null
  /** The labels in the node's own file. */
  readonly labels: Labels
  /** The node's own file. Only the first report on a connection has it. */
  readonly own?: NodeFile | undefined
  /** Id of the last assignment that the node has received, and has applied or refused. */
  readonly seen: string | null
  /** Id of the assignment in force; null if the node has only its own file. */
  readonly applied: string | null
  /** Digests of the packages that run, by name. */
  readonly packages: Readonly<Record<string, string>>
  /** Keys whose new values apply only after a restart. */
  readonly pending: readonly string[]
  /** The reason why the node refused `seen`, or went back from it. */
  readonly refused: string | null
  /** False while the node catches up, before its services start. */
  readonly serving: boolean
  readonly health: Health
  readonly crashes?: RecentCrashes | undefined
  /** Asks for an answer at once: the node waits for it to start its services, or to confirm a change. */
  readonly isUrgent?: boolean | undefined
}

/** A node's connection to its centre. */
export interface CentreLink {
  /**
   * Sends a report, and waits until the node's assignment differs from `report.seen`, or the next report is due. Abort it
   * to send a newer report at once.
   * @returns null if the assignment is unchanged
   * @throws StackError if no centre answers; the next call tries all addresses again
   */
  follow(report: Report, signal: AbortSignal): Promise<Assignment | null>
  /** Downloads an archive in chunks. The caller verifies it. */
  fetch(release: Release, signal: AbortSignal): Promise<Uint8Array>
  close(): void
}
