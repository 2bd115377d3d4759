import typescript from "typescript-eslint";

export default [
  { ignores: ["src/txn_pb.ts"] },
  ...typescript.configs.recommendedTypeChecked,
  { languageOptions: { parserOptions: { projectService: true } } },
];
