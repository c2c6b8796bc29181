# The Ruby programs of standalone_test.go. The arguments are the name of one, and a URL.
require 'sidekiq'
require 'sidekiq/api'

Redis.silence_deprecations = true # Sidekiq 6.4 would cause two warnings for each job

class Count
  include Sidekiq::Worker

  def perform(number)
    Sidekiq.redis { |redis| redis.sadd('done', [number]) }
  end
end

class Report
  include Sidekiq::Worker

  def perform(job)
    $stdout.syswrite("#{job}\n")
  end
end

# Enqueues jobs until it is killed, and prints the acknowledged ones.
def sidekiq_producer
  100_000.times do |job|
    sleep 0.02
    Report.perform_async(job)
    $stdout.syswrite("#{job}\n")
  rescue Redis::BaseConnectionError
    next
  end
end

# Runs jobs until it is killed, and prints them.
def sidekiq_worker
  exec('sidekiq', '-c', '1', '-r', File.expand_path(__FILE__))
end

# Enqueues jobs, and checks that a worker process runs them all.
def sidekiq
  10.times { |number| Count.perform_async(number) }
  Sidekiq::Client.push_bulk('class' => Count, 'args' => (10...50).map { |number| [number] })
  Count.perform_in(3600, -1)
  stats = Sidekiq::Stats.new
  abort "#{stats.enqueued} jobs are enqueued and #{stats.scheduled_size} scheduled" unless [stats.enqueued, stats.scheduled_size] == [50, 1]

  worker = spawn('sidekiq', '-r', File.expand_path(__FILE__))
  finished = 1200.times.any? do
    sleep 0.05
    Sidekiq.redis { |redis| redis.scard('done') } == 50
  end
  Process.kill('TERM', worker)
  abort 'the worker failed, or did not run all jobs' unless Process.wait2(worker).last.success? && finished
end

if $PROGRAM_NAME == __FILE__
  ENV['REDIS_URL'] = ARGV.fetch(1)
  send(ARGV.fetch(0).tr('-', '_'))
end
