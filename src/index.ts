export { Secret } from './common/secret.js'
