// Lets JavaScript tests import Node's own modules, whose types only npm provides.
declare module "node:*";
