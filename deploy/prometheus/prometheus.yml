# Scrapes the managers, and the tasks of services with the label tercet.metrics.port. Put in your managers' addresses.
global:
  scrape_interval: 15s

rule_files: [alerts.yml]

scrape_configs:
  - job_name: tercet
    static_configs:
      - targets: ["10.0.1.10:7480", "10.0.2.10:7480", "10.0.3.10:7480"]

  # Every manager lists all tasks, and Prometheus scrapes each once.
  - job_name: tasks
    http_sd_configs:
      - {url: "http://10.0.1.10:7480/v1/targets", refresh_interval: 15s}
      - {url: "http://10.0.2.10:7480/v1/targets", refresh_interval: 15s}
      - {url: "http://10.0.3.10:7480/v1/targets", refresh_interval: 15s}
