/** Longest wait for the data that a module holds of a connection, in ms. A node waits so long, and its clients longer. */
export const DRAIN_MS = 5_000
