// Names of net, dgram and dns that no probe compares.
export default []
