/** Default port of a replicated state machine. */
export const STATE_MACHINE_PORT = 7_386
