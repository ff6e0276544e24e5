// Describes a TLS certificate's expiry: when it is, how urgent it is, and how to renew the certificate.
import { span } from "./format.js";
import { live } from "./live.js";
import { t } from "./texts.js";

const day = 86400;

/** `kind` is "member" or "ca". The level is "bad", "warn", or null while more than 30 days are left. */
export function expiry({ member, kind, expires_at: at }) {
  // Prefer the coordinator's clock, because the browser's may be wrong.
  const left = (Date.parse(at) - (live.at ? Date.parse(live.at) : Date.now())) / 1000;
  const subject = t("certificate_" + kind, { member });
  const words = t(left > 0 ? "expires" : "expired", { subject, time: span(Math.round(left)) });
  const level = left < 7 * day ? "bad" : left < 30 * day ? "warn" : null;
  const command = kind === "ca" ? "ignareo certs rotate" : `ignareo certs issue ${member}`;
  const hint = kind === "ca" ? "" : t("renew_wildcard");
  const detail = `${words} (${at.slice(0, 10)})${level ? t("renew", { command }) + hint : ""}`;
  return { level, hasExpired: left <= 0, words, detail };
}
