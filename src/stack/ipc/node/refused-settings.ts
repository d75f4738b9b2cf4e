/** Settings that an attached program cannot check by itself. */

/** True if only the node could refuse the settings: a user's transport lacks one, or a control checks its options. */
export const isNodeRefusal = (error: unknown, settings: unknown): boolean =>
  (error as { code?: string }).code === 'ERR_NOT_SUPPORTED' ||
  String((settings as { congestion?: unknown } | null)?.congestion).includes(':')
